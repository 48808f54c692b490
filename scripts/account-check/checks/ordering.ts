// Checks the order of a key's events at the direct consumer, and at the consumer behind the FIFO topic.
import assert from 'node:assert'
import type { Check, NoteDifference } from '../runner.js'
import { getFailureMessage } from '../../support/failure.js'
import { ATTRIBUTE_HEADER, EVENT_TYPES, type ScriptedEvent } from '../service/contract.js'
import type { Context } from './context.js'
import { checkQuickRetries } from './retries.js'

/** SNS can take this long to apply a subscription's filter. Until then, it may drop events. */
const FILTER_SECONDS = 900
/** This allows for a gap between the relay's runs, and for the consumer's first start. */
const DELIVERY_SECONDS = 240

const { direct, topic } = EVENT_TYPES

export function buildOrderingCheck({ outbox, service }: Context): Check {
  /** Writes four events with one key, and returns their labels. The second event has `failingType` and fails twice. */
  async function writeSequence(orderingKey: string, eventType: string, failingType: string): Promise<string[]> {
    const events = ['first', 'second', 'third', 'fourth'].map((position): ScriptedEvent => {
      const event = { eventType, orderingKey, label: `${orderingKey}-${position}` }
      return position === 'second' ? { ...event, eventType: failingType, fault: 'throw', faultyRuns: 2 } : event
    })
    await service.write(...events)
    return events.map(({ label }) => label)
  }

  async function checkSequence(orderingKey: string, labels: readonly string[], note: NoteDifference): Promise<string> {
    const effects = await service.waitForEffects(orderingKey, labels)
    assert(effects.join() === labels.join(), `the effects were ${effects.join(', ')}`)

    const retries = checkQuickRetries(await service.listDeliveries(`${orderingKey}-second`), note)
    return `each event had one effect, in order. For the second event, ${retries}`
  }

  async function keepDirectOrder(noteDifference: NoteDifference): Promise<string> {
    const labels = await writeSequence('direct-sequence', direct.healthy, direct.undeclared)
    return checkSequence('direct-sequence', labels, noteDifference)
  }

  async function waitForSubscription(): Promise<string> {
    const prefix = 'topic-warm-up'
    const seconds = await service.warmUp({
      description: 'an event from the topic',
      prefix,
      seconds: Math.round(Math.max(0, FILTER_SECONDS - outbox.ageSeconds)) + DELIVERY_SECONDS,
      write: (number) => service.write({ eventType: topic.undeclared, label: `${prefix}-${number}` }),
      listArrivals: () => service.listEffects(prefix),
    })
    return `the first effect came after ${seconds} s`
  }

  async function keepTopicOrder(noteDifference: NoteDifference): Promise<string> {
    for (let round = 1; ; round++) {
      const orderingKey = `sequence-${round}`
      const mightBeDropped = outbox.ageSeconds < FILTER_SECONDS
      // An event that the filter drops would count as missed.
      const eventType = mightBeDropped ? topic.undeclared : topic.healthy
      const labels = await writeSequence(orderingKey, eventType, topic.undeclared)

      try {
        return await checkSequence(orderingKey, labels, noteDifference)
      } catch (error) {
        const deliveries = await service.listDeliveries(orderingKey)
        const hasMissingEvent = labels.some((label) => !deliveries.some((delivery) => delivery.label === label))
        if (!mightBeDropped || !hasMissingEvent) {
          throw error
        }
      }
      const subject = "A subscription's filter is less than 15 minutes old, and has already passed an event."
      noteDifference({ subject, expected: 'later events arrive too', seen: 'an event was missing' })
    }
  }

  /** An event with the same key follows the quoted one, so the quoted one can't arrive after it. */
  async function observeQuote(noteDifference: NoteDifference): Promise<string> {
    const event = { eventType: topic.undeclared, orderingKey: 'quote' }
    let effects: readonly string[]
    try {
      await service.write(
        { ...event, label: 'quote-with', headers: { [ATTRIBUTE_HEADER]: 'a "quoted" word' } },
        { ...event, label: 'quote-without', headers: { [ATTRIBUTE_HEADER]: 'a plain word' } },
      )
      effects = await service.waitForEffects('quote', ['quote-without'])
    } catch (error) {
      // The product works either way, and a new filter can drop both events.
      return `unknown: ${getFailureMessage(error)}`
    }

    if (!effects.includes('quote-with')) {
      return 'the event with the quote was dropped, and the next one arrived'
    }
    const seen = 'the event arrived'
    const subject = 'A message attribute contains a quote, and the subscription filters on another attribute.'
    noteDifference({ subject, expected: 'SNS drops the event', seen })
    return seen
  }

  return {
    name: 'Ordering',
    minutes: 1,
    probes: [
      {
        expected: "a key's events stay in order while its second event fails twice and another key is blocked",
        requires: 'a blocked key',
        run: keepDirectOrder,
      },
      {
        expected:
          "an event reaches a `ConsumerQueue` through the FIFO topic once SNS applies the subscription's filter",
        requires: 'a working writer',
        provides: 'a working subscription',
        run: waitForSubscription,
      },
      {
        expected: "behind the topic, a key's events stay in order while its second event fails twice",
        requires: 'a working subscription',
        run: keepTopicOrder,
      },
      {
        expected: 'an observation of what SNS does with an event whose attribute contains a quote',
        requires: 'a working subscription',
        run: observeQuote,
      },
    ],
  }
}
