// Checks the path from the service's writer through the FIFO topic to the consumer with the FIFO queue.
import assert from 'node:assert'
import type { Check, NoteDifference } from '../runner.js'
import { EVENT_TYPES, type ScriptedEvent } from '../service/contract.js'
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
    ],
  }
}
