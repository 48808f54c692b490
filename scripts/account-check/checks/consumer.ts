// Checks the path from the service's writer to the direct consumer, and through the bus to a standard queue.
import assert from 'node:assert'
import { checkSingleEffects, type Delivery } from '../deployed-service.js'
import type { Check, NoteDifference } from '../runner.js'
import { EVENT_TYPES, IDLE_TIMEOUT_SECONDS, type ScriptedEvent } from '../service/contract.js'
import type { Context } from './context.js'
import { checkQuickRetries } from './retries.js'

/** The relay's schedule can take two minutes, and a new event source mapping can take a few more to start polling. */
const WARM_UP_SECONDS = 300
const DUPLICATE_SECONDS = 180
/** Five failing messages and five duplicates fill one request to SQS. */
const PAIR_COUNT = 5
const MAX_BATCH_ROUNDS = 3

const FIRST_EVENT = { eventType: 'Written', label: 'written' }

const { direct, bus } = EVENT_TYPES

export function buildServiceCheck({ outbox, service }: Context): Check {
  async function write(): Promise<string> {
    await service.createTables()
    const [eventId = ''] = await service.write(FIRST_EVENT)
    await outbox.receiveEvent('destination', eventId)
    return 'the event arrived'
  }

  async function catchFailedWrite(): Promise<string> {
    const { writeError, transactionError } = await service.catchFailedWrite('caught', FIRST_EVENT)

    assert(writeError !== null, `the write didn't report a duplicate key. The transaction's error: ${transactionError}`)
    assert((await service.countOrders('caught')) === 0, 'the change committed without its event')
    assert(transactionError !== null, 'the transaction reported a commit, although it stored nothing')
    return `nothing was stored, and the transaction threw ${transactionError}`
  }

  async function warmUp(prefix: string, eventType: string): Promise<string> {
    const seconds = await service.warmUp({
      description: "an effect of the service's event",
      prefix,
      seconds: WARM_UP_SECONDS,
      write: (number) => service.write({ eventType, label: `${prefix}-${number}` }),
      listArrivals: () => service.listEffects(prefix),
    })
    return `the first effect came after ${seconds} s`
  }

  return {
    name: 'Service',
    minutes: 1,
    probes: [
      {
        expected: 'a function with a `DataApiUser` writes an event in its transaction',
        requires: 'a working relay',
        provides: 'a working writer',
        run: write,
      },
      {
        expected: "a transaction that catches a failed `write` doesn't commit",
        requires: 'a working writer',
        run: catchFailedWrite,
      },
      {
        expected: 'an event from the writer reaches a consumer from `addConsumer`, and its handler commits',
        requires: 'a working writer',
        provides: 'a working consumer',
        run: () => warmUp('direct-warm-up', direct.healthy),
      },
      {
        expected: 'an event from the writer reaches a `ConsumerQueue` through the bus, and its handler commits',
        requires: 'a working writer',
        provides: 'a working rule',
        run: () => warmUp('bus-warm-up', bus.undeclared),
      },
    ],
  }
}

/** The probes run one after another because a slow message delays the others in its batch. */
export function buildConsumerCheck(context: Context): Check {
  const { service, slowFailures } = context

  async function applyOnce(event: ScriptedEvent): Promise<readonly Delivery[]> {
    await service.write(event)
    checkSingleEffects(await service.waitForEffects(event.label, [event.label]))
    return service.listDeliveries(event.label)
  }

  async function retryQuickly(label: string, eventType: string, note: NoteDifference): Promise<string> {
    return checkQuickRetries(await applyOnce({ eventType, label, fault: 'throw', faultyRuns: 2 }), note)
  }

  async function interruptRun(event: ScriptedEvent, subject: string, note: NoteDifference): Promise<string> {
    const deliveries = await applyOnce(event)
    const runCount = await service.countRuns(event.label)

    if (runCount === 1) {
      note({ subject, expected: 'a rollback and another run', seen: 'the first run committed' })
    }
    return `one effect (runs of the handler: ${runCount}, deliveries: ${deliveries.length})`
  }

  async function failAndContinue(writeFailure: () => Promise<void>, label: string): Promise<string> {
    await writeFailure()
    await applyOnce({ eventType: direct.healthy, label })
    return 'the next event had one effect'
  }

  const slowEvent = { eventType: direct.undeclared, label: 'slow', fault: 'slow' } as const
  const idleEvent = { eventType: bus.undeclared, label: 'idle', fault: 'idle' } as const
  return {
    name: 'Consumer',
    minutes: 3,
    probes: [
      {
        expected: 'the first two retries come before the visibility timeout',
        requires: 'a working consumer',
        run: (note) => retryQuickly('direct-retried', direct.undeclared, note),
      },
      {
        expected: "a blocked key doesn't stop other events",
        requires: 'a working consumer',
        provides: 'a lone failure',
        run: () => failAndContinue(() => slowFailures.blockKey(), 'after-blocked'),
      },
      {
        expected: 'a handler that runs too long leaves exactly one effect',
        requires: 'a working consumer',
        run: (note) => interruptRun(slowEvent, "A handler outlasts its function's timeout.", note),
      },
      {
        expected: "an event that fails permanently doesn't stop the next one",
        requires: 'a working consumer',
        provides: 'a permanent failure',
        run: () => failAndContinue(() => slowFailures.writePermanentFailure(), 'after-permanent'),
      },
      {
        expected: 'behind the bus, an event has exactly one effect despite duplicates in a batch with a failed message',
        requires: 'a working rule',
        run: (note) => sendDuplicates(context, note),
      },
      {
        expected: 'behind the bus, the first two retries come before the visibility timeout',
        requires: 'a working rule',
        run: (note) => retryQuickly('bus-retried', bus.undeclared, note),
      },
      {
        expected: "behind the bus, a transaction that's idle for too long leaves exactly one effect",
        requires: 'a working rule',
        run: (note) => interruptRun(idleEvent, `A transaction is idle for more than ${IDLE_TIMEOUT_SECONDS} s.`, note),
      },
    ],
  }
}

/** Lambda decides which messages share a batch, so this can take multiple rounds. */
async function sendDuplicates(context: Context, noteDifference: NoteDifference): Promise<string> {
  for (let round = 1; round <= MAX_BATCH_ROUNDS; round++) {
    if (await sendMixedMessages(context, `batch-${round}`)) {
      return 'a duplicate shared a batch with a failed message, and each event had one effect'
    }
  }

  const seen = 'no duplicate shared a batch with a failed message'
  noteDifference({ subject: 'Ten messages reach a queue together.', expected: 'some of them share a batch', seen })
  return `each event had one effect, but ${seen}`
}

/** Returns whether a duplicate shared a batch with a failed message. Throws unless each event has one effect. */
async function sendMixedMessages({ outbox, service }: Context, prefix: string): Promise<boolean> {
  const original = `${prefix}-original`
  const failingLabels = Array.from({ length: PAIR_COUNT }, (_, index) => `${prefix}-failing-${index + 1}`)

  // The consumer's rule ignores the failing events, so they reach its queue only together with the duplicates.
  const failingEvents = failingLabels.map((label) => ({ eventType: bus.unsubscribed, label, fault: 'throw' as const }))
  const eventIds = await service.write({ eventType: bus.healthy, label: original }, ...failingEvents)
  const bodies: string[] = []
  for (const eventId of eventIds) {
    bodies.push(await outbox.receiveEvent('bus', eventId))
  }
  await service.waitForEffects(prefix, [original])

  const [duplicate = '', ...failingBodies] = bodies
  const messages = failingBodies.flatMap((body) => [body, duplicate])
  await outbox.sendMessages('consumer', messages)
  await service.waitForEffects(prefix, failingLabels)
  const deliveries = await outbox.poll('the end of every batch with a duplicate', DUPLICATE_SECONDS, async () => {
    const recorded = await service.listDeliveries(prefix)
    const finished = recorded.filter(({ label, handlingMs }) => label === original && handlingMs !== null)
    return finished.length > PAIR_COUNT ? recorded : undefined
  })
  checkSingleEffects(await service.listEffects(prefix))

  const failedBatches = failingLabels.map((label) => deliveries.find((delivery) => delivery.label === label)?.batch)
  return deliveries.some(({ label, batch }) => label === original && failedBatches.includes(batch))
}
