// Shows from when the monitor checks a consumer's event type (ADR 62).
import { beforeEach, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { ExpectedConsumers } from '../../../src/core/model/expected-consumers.js'
import { checkConsumers } from '../../../src/core/optional/consumer-checks.js'
import { countMissedEvents, inspectConsumers } from '../../../src/core/optional/consumer-scan.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { systemClock, systemRandom } from '../../../src/platform/system-clock.js'
import { declareConsumers } from '../../../src/operations/install/declare-consumers.js'
import { writeConsumerDeclaration } from '../../../src/store/monitor/consumer-store.js'
import { passTime } from '../../support/database/pass-time.js'
import { installEmptyInbox } from '../../support/database/pruning.js'
import { delivered, startQueueRig } from '../../support/database/queue-rig.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const rig = await startQueueRig('first_checked_events')
const database = rig.executor as SqlDatabase

const declare = (consumers: ExpectedConsumers['consumers'], installation = 'shop') =>
  declareConsumers(
    { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) },
    installation,
    { consumers, afterSeconds: 3600 },
  )
const passHours = (hours: number) => passTime(rig, hours * 3_600_000)
const runRelay = async () => rig.settle('bus', await rig.claim('bus'), delivered)

async function deliver(): Promise<void> {
  await rig.write('Paid')
  await runRelay()
}

async function countMissed(): Promise<number | undefined> {
  const reports = await inspectConsumers(rig.store, systemClock)
  return reports.filter(({ consumer }) => consumer === 'stock').map(countMissedEvents)[0]
}

beforeEach(async () => {
  await rig.clear(['bus'], [{ eventType: '*', to: 'bus' }])
  await installEmptyInbox(rig.engine, rig)
  await writeConsumerDeclaration(rig.executor, 'outbox', null)
  await declare({ stock: ['Placed'] })
})

const declareAndRemove = (remaining: ExpectedConsumers['consumers']) => [
  () => declare({ stock: ['Paid'] }),
  () => passHours(3),
  () => declare(remaining),
  deliver,
]

test.each<[string, number, (() => Promise<unknown>)[]]>([
  ['is new', 1, []],
  ['was first delivered within missedAfter', 2, [deliver, () => passHours(0.5)]],
  ['has old events that were waiting', 2, [() => rig.write('Paid'), () => passHours(5)]],
  ['was just removed', 2, declareAndRemove({ stock: ['Placed'] })],
  ['was just removed with its consumer', 2, declareAndRemove({})],
  ['was removed longer than missedAfter ago', 0, [...declareAndRemove({}), () => passHours(1.5)]],
  ['has an older delivery', 0, [deliver, () => passHours(1.5), deliver]],
  ['has too many waiting events to tell', 0, [() => rig.write('Paid', 'key', 1000)]],
  ['has another consumer', 0, [() => declare({ billing: ['Paid'] }), deliver]],
  ['just had another consumer', 0, [() => declare({ billing: ['Paid'] }), deliver, () => declare({})]],
  ['belonged to another installation', 0, [() => declare({ stock: ['Paid'] }, 'original'), deliver]],
])('if a type %s, %i of its events until just after its declaration are missed', async (_, missed, steps) => {
  for (const step of steps) {
    await step()
  }

  await declare({ stock: ['Paid'] })
  await deliver()
  await passHours(2.5)

  expect(await countMissed()).toBe(missed)
})

test("a new type's consumer has missedAfter to create its inbox", async () => {
  await declare({ stock: ['Paid'] })
  await deliver()
  await passHours(0.9)

  await rig.query('DROP TABLE outbox.inbox_events')

  expect(await countMissed()).toBe(0)
})

test("a restored consumer doesn't read the receipts again that the monitor had checked", async () => {
  const runMonitor = (consumers: string[]) => {
    const deadline = deadlineAfter(systemClock, 60_000)
    const telemetry = new RecordingTelemetry()
    return checkConsumers({
      store: rig.store,
      consumers,
      telemetry,
      clock: systemClock,
      random: systemRandom,
      deadline,
    })
  }
  await declare({ stock: ['Placed'], billing: ['Paid'] })
  await passHours(2)
  await runMonitor(['stock', 'billing'])

  await declare({ billing: ['Paid'] })
  await runMonitor(['billing'])

  expect((await rig.store.readConsumerScan()).positions).toContainEqual(expect.objectContaining({ consumer: 'stock' }))
})

test("removed types aren't remembered if the declaration would exceed the Data API's limit for a row", async () => {
  const listTypes = (prefix: string) => Array.from({ length: 180 }, (_, index) => `${prefix}${index}`.padEnd(255, 'x'))
  await declare({ stock: listTypes('a') })

  await declare({ stock: listTypes('b') })

  expect(JSON.stringify(await rig.store.readConsumerDeclaration()).length).toBeLessThan(64_000)
})
