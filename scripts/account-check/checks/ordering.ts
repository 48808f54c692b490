// Checks the path from the service's writer through the FIFO topic to the consumer with the FIFO queue.
import assert from 'node:assert'
import type { Check, NoteDifference } from '../runner.js'
import { getFailureMessage } from '../../support/failure.js'
import { ATTRIBUTE_HEADER, EVENT_TYPES, type ScriptedEvent } from '../service/contract.js'
import type { Context } from './context.js'
import { checkQuickRetries } from './retries.js'

const { healthy, undeclared } = EVENT_TYPES.topic

export function buildOrderingCheck({ service, slowFailures }: Context): Check {
  async function waitForSubscription(): Promise<string> {
    return `the first event arrived after ${await slowFailures.waitForBlockedKey()} s`
  }

  /** Returns the sequence's effects, or undefined if the subscription's new filter might have dropped an event. */
  async function sendSequence(orderingKey: string, labels: readonly string[]): Promise<readonly string[] | undefined> {
    const mightBeDropped = !slowFailures.isFilterSettled
    // An event that the filter drops would count as missed.
    const eventType = mightBeDropped ? undeclared : healthy
    const events = labels.map((label, index): ScriptedEvent => {
      const event = { eventType, orderingKey, label }
      return index === 1 ? { ...event, eventType: undeclared, fault: 'throw', faultyRuns: 2 } : event
    })
    await service.write(...events)

    try {
      return await service.waitForEffects(orderingKey, labels)
    } catch (error) {
      const deliveries = await service.listDeliveries(orderingKey)
      const hasMissingEvent = labels.some((label) => !deliveries.some((delivery) => delivery.label === label))
      if (mightBeDropped && hasMissingEvent) {
        return undefined
      }
      throw error
    }
  }

  async function keepOrder(noteDifference: NoteDifference): Promise<string> {
    for (let round = 1; ; round++) {
      const orderingKey = `sequence-${round}`
      const labels = ['first', 'second', 'third', 'fourth'].map((position) => `${orderingKey}-${position}`)
      const effects = await sendSequence(orderingKey, labels)

      if (effects !== undefined) {
        assert(effects.join() === labels.join(), `the effects were ${effects.join(', ')}`)
        const retries = checkQuickRetries(await service.listDeliveries(`${orderingKey}-second`), noteDifference)
        return `each event had one effect, in order. For the second event, ${retries}`
      }
      const subject = "A subscription's filter is less than 15 minutes old, and has already passed an event."
      noteDifference({ subject, expected: 'later events arrive too', seen: 'an event was missing' })
    }
  }

  /** An event with the same key follows the quoted one, so the quoted one can't arrive after it. */
  async function observeQuote(noteDifference: NoteDifference): Promise<string> {
    const event = { eventType: undeclared, orderingKey: 'quote' }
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
        expected: 'an event from the writer reaches a `ConsumerQueue` through the FIFO topic within 15 minutes',
        requires: 'a working writer',
        provides: 'a blocked key',
        run: waitForSubscription,
      },
      {
        expected: "a key's events stay in order while its second event fails twice and another key is blocked",
        requires: 'a blocked key',
        run: keepOrder,
      },
      {
        expected: 'an observation of what SNS does with an event whose attribute contains a quote',
        requires: 'a blocked key',
        run: observeQuote,
      },
    ],
  }
}
