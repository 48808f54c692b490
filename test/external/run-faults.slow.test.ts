import { afterAll, beforeEach, expect, inject, it, onTestFinished } from 'vitest'
import { startOutbox } from '../support/commands/outbox-command.js'
import { freshDatabase } from '../support/database/postgres.js'
import { insertEvents, longTimeouts, startProcessRig } from '../support/commands/relay-process.js'
import { startTcpProxy } from '../support/network/tcp-proxy.js'

const proxy = await startTcpProxy(Number(new URL(inject('postgresUrl')).port))
afterAll(() => proxy.stop())
beforeEach(() => proxy.restore())
const pollOptions = { timeout: 280_000, interval: 250 }

async function setUpProcess(tuning: object) {
  const database = await freshDatabase('run_faults')
  onTestFinished(() => database.drop())
  const rig = await startProcessRig(database.url(), tuning)
  onTestFinished(() => rig.stop())

  const start = (...args: readonly string[]) =>
    startOutbox(['run', '--config', rig.file, '--port', '0', ...args], {
      OUTBOX_DATABASE_URL: proxy.url(database.url()),
    })
  return { database, rig, start }
}

it('outbox run passes /healthz but fails /readyz while the database is down or hanging', async () => {
  const { database, rig, start } = await setUpProcess({ passSeconds: 5 })
  proxy.refuse()
  const relay = start()
  onTestFinished(() => relay.signal('SIGKILL'))
  const { url } = JSON.parse(await relay.firstLine) as { url: string }
  const fetchProbeStatuses = () =>
    Promise.all(['/healthz', '/readyz'].map(async (path) => (await fetch(url + path)).status))

  await relay.seen('database-error')
  expect(await fetchProbeStatuses()).toEqual([200, 503])

  proxy.restore()
  await expect.poll(fetchProbeStatuses, pollOptions).toEqual([200, 200])

  proxy.hang()
  await expect.poll(fetchProbeStatuses, pollOptions).toEqual([200, 503])

  proxy.restore()
  await database.query(insertEvents([1]))
  await expect.poll(() => rig.received, pollOptions).toContain('{"n":1}')
})

it('outbox run exits with 1 after --grace-seconds if the database and the destination hang', async () => {
  const { database, rig, start } = await setUpProcess(longTimeouts)
  rig.respond = () => new Promise(() => undefined)
  await database.query(insertEvents([1]))
  const relay = start('--grace-seconds', '1')
  onTestFinished(() => relay.signal('SIGKILL'))
  await expect.poll(() => rig.received, pollOptions).toHaveLength(1)

  proxy.hang()
  relay.signal('SIGTERM')
  const { code, out, err } = await relay.ended

  expect(err).toContain('within the grace period of 1 s')
  expect(code).toBe(1)
  // This line would show that the process had waited for the request's timeout.
  expect(out).not.toContain('destination-fault')
})

it('a relay process that restarts after each crash delivers every event except the one that crashes it', async () => {
  const { database, rig, start } = await setUpProcess({ passSeconds: 20, leaseSeconds: 9, requestTimeoutMs: 3000 })
  await database.query(insertEvents([0, 1, 2, 3, 4, 5]))
  let relay = start()
  onTestFinished(() => relay.signal('SIGKILL'))

  rig.respond = async (payload) => {
    if (payload !== '{"n":0}') {
      return 200
    }

    const crashedRelay = relay
    crashedRelay.signal('SIGKILL')
    relay = start()
    await crashedRelay.ended
    return 500
  }

  const sql = `SELECT e.payload, q.crashes >= 3 AS suspected, q.attempts
    FROM outbox.queue q
    JOIN outbox.events e ON e.id = q.event_id`
  await expect
    .poll(() => database.query(sql), pollOptions)
    .toEqual([{ payload: '{"n":0}', suspected: true, attempts: 0 }])
})
