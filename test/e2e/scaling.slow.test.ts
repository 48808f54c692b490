import { afterAll, expect, test } from 'vitest'
import { startLocalStack } from '../../src/local/stack.js'

const lines: string[] = []
// With no second scheduled run, only a restart can replace the relay. The long timeouts allow for a busy machine.
const relay = {
  passSeconds: 840,
  leaseSeconds: 300,
  requestTimeoutMs: 30_000,
  claimRows: 10,
  requestsInFlight: 1,
  maxHelpers: 1,
}
const config = { destinations: { queue: { type: 'sqs', create: {} } }, relay } as const
const stack = await startLocalStack({ port: 0, config, periods: { relay: 3600 }, log: (line) => lines.push(line) })
const database = await stack.databaseServer.open(stack.description.database)
afterAll(async () => {
  await database.close()
  await stack.stop()
})

const pollOptions = { timeout: 100_000, interval: 200 }
const count = async (rows: string) => (await database.query(`SELECT FROM outbox.${rows}`)).length
const hasLogged = (pattern: RegExp) => lines.some((line) => pattern.test(line))

test('a killed relay is replaced before the next scheduled invocation', async () => {
  await expect.poll(() => count('passes'), pollOptions).toBe(1)

  process.kill((await stack.state()).relays[0]!.pid, 'SIGKILL')

  await expect.poll(() => count('passes'), pollOptions).toBe(2)
  await expect.poll(() => hasLogged(/^helper (?=.*relay-restarted).*Runtime.ExitError/), pollOptions).toBe(true)

  // The killed relay's last claim can still be waiting, and would lease the next test's events for five minutes.
  const olderStatements = `SELECT FROM pg_stat_activity
    WHERE state = 'active' AND backend_type = 'client backend' AND query_start < '${new Date().toISOString()}'`
  await expect.poll(() => database.query(olderStatements), pollOptions).toEqual([])
})

test('a helper relay runs until a backlog drains, even if Lambda throttles the first attempt to start it', async () => {
  stack.faults.set({
    rules: [
      { service: 'sqs', fault: { kind: 'latency', ms: 300 } },
      { service: 'lambda', fault: { kind: 'throttle' }, times: 1 },
    ],
  })
  const duringBacklog = (condition: () => Promise<boolean> | boolean) => async () => {
    if ((await count('queue')) < 300) {
      await database.query(
        `INSERT INTO outbox.events (event_type, payload) SELECT 'Made', '{}' FROM generate_series(1, 300)`,
      )
    }
    return condition()
  }

  await expect
    .poll(
      duringBacklog(() => hasLogged(/invoke-failed/)),
      pollOptions,
    )
    .toBe(true)

  await database.query('UPDATE outbox.slots SET held_until = now()')
  const isHelping = async () =>
    (await count(`leases JOIN outbox.slots ON holder LIKE CONCAT(relay, ' %') AND kind = 'helper'`)) > 0
  await expect.poll(duringBacklog(isHelping), pollOptions).toBe(true)

  stack.faults.clear()
  await expect.poll(() => count('queue'), pollOptions).toBe(0)
  await expect.poll(() => count('slots WHERE held_until > now()'), pollOptions).toBe(0)
  expect(await count('receipts')).toBe(await count('events'))
  expect(await count('passes')).toBe(2)
}, 300_000)
