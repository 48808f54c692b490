import { afterAll, beforeEach, expect, it, vi } from 'vitest'
import { formatReadyMessage } from '../../src/cli/output/local-text.js'
import { createDoorbell } from '../../src/client/doorbell/doorbell.js'
import { startLocalStack } from '../../src/local/stack.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { emittedValues } from '../support/deployment/alarm-evaluator.js'
import { outboxClients } from '../support/local-stack/outbox-clients.js'

const DAY_SECONDS = 86_400
const lines: string[] = []
const stack = await startLocalStack({
  port: 0,
  relays: 0,
  config: {
    profile: 'on-demand',
    failedRetentionDays: 1,
    relay: { ...longTimeouts, retryCapMs: 1000, maxAttempts: 100 },
  },
  periods: { monitor: DAY_SECONDS, cleanup: DAY_SECONDS },
  log: (line) => lines.push(line),
})
const clients = outboxClients(stack.description)
beforeEach(() => {
  for (const [name, value] of Object.entries(stack.environment)) {
    vi.stubEnv(name, value)
  }
})
afterAll(async () => {
  clients.destroy()
  await stack.stop()
})

const countSchedules = async () => (await stack.state()).calls['scheduler.CreateSchedule'] ?? 0
const wakeUp = { wakeUp: { relayArn: 'arn:aws:lambda:us-east-1:000000000000:function:relay' } }
const accessDenied = { kind: 'error', name: 'AccessDeniedException', status: 403 } as const
const sqsOutage = {
  service: 'sqs',
  operation: 'SendMessageBatch',
  fault: { kind: 'error', name: 'InternalError', status: 500 },
} as const

it('a failing monitor function schedules another run, or emits WakeUpsFailed if it cannot', async () => {
  const run = async () => {
    const { error, logs } = await stack.invoke('monitor', wakeUp)
    const values = emittedValues(logs).filter(({ name }) => name === 'WakeUpsFailed')
    return { error: error?.name, failed: values.map(({ value }) => value) }
  }

  stack.faults.set({
    rules: [
      { service: 'rds-data', fault: accessDenied },
      { service: 'scheduler', fault: accessDenied },
    ],
  })
  expect(await run()).toEqual({ error: 'SqlError', failed: [1] })

  stack.faults.set({ rules: [{ service: 'rds-data', fault: accessDenied }] })
  const before = await countSchedules()
  expect(await run()).toEqual({ error: 'SqlError', failed: [] })
  expect(await countSchedules()).toBeGreaterThan(before)

  stack.faults.clear()
  expect(await run()).toEqual({ error: undefined, failed: [0] })
})

it(
  'the handlers schedule their own runs to deliver an event after database and SQS outages',
  { timeout: 400_000 },
  async () => {
    expect(formatReadyMessage(stack.description, stack.environment)).toContain('export OUTBOX_RING_AFTER_COMMIT=on\n')
    await clients.insert('Made', '{}', 'queue')

    stack.faults.set({ rules: [{ service: 'rds-data', fault: { kind: 'resuming', seconds: 600 } }] })
    const before = await countSchedules()
    await createDoorbell().ring()
    await expect.poll(countSchedules, { timeout: 40_000 }).toBeGreaterThan(before)

    // The relay continues once the database responds, but the event needs a retry because SQS is down.
    stack.faults.set({ rules: [sqsOutage] })
    await expect
      .poll(() => lines.some((line) => line.includes('relay-pass-completed')), { timeout: 120_000 })
      .toBe(true)
    expect(await clients.waiting('queue')).toBe(0)

    stack.faults.clear()
    await expect.poll(() => clients.waiting('queue'), { timeout: 200_000, interval: 500 }).toBe(1)

    // This profile must emit zeros because its alarms keep their state without data. Other profiles omit them.
    const getZeroMetrics = () =>
      emittedValues(lines.map((line) => line.replace(/^\w+ /, ''))).filter(({ value }) => value === 0)
    expect(getZeroMetrics().map(({ name }) => name)).toEqual(
      expect.arrayContaining(['RefusedRows', 'DestinationsMissing']),
    )
  },
)

it('the canary invokes the relay, while cleanup does so only after discarding a failed event', async () => {
  const countRings = async (handler: 'canary' | 'cleanup') => {
    // Deny the invocation so that it appears in the calling function's log.
    stack.faults.set({ rules: [{ service: 'lambda', fault: accessDenied }] })
    const { error, logs } = await stack.invoke(handler)
    expect(error).toBeNull()
    return logs.filter((line) => line.includes('"target":"relay"')).length
  }

  expect([await countRings('canary'), await countRings('cleanup')]).toEqual([1, 0])

  await clients.insert('Made', '{}', 'unconfigured')
  await clients.execute(
    `UPDATE outbox.queue SET next_at = NULL, failed_at = now() - interval '2 days' WHERE destination = 'unconfigured'`,
  )
  expect(await countRings('cleanup')).toBe(1)
})

it('the helper function tries to schedule another run after the relay function fails', async () => {
  stack.faults.set({
    rules: [
      { service: 'rds-data', fault: accessDenied },
      { service: 'scheduler', fault: accessDenied },
    ],
  })

  await createDoorbell().ring()

  const hasTried = () => lines.some((line) => line.startsWith('helper ') && line.includes('"target":"wake-up"'))
  await expect.poll(hasTried, { timeout: 100_000 }).toBe(true)
})
