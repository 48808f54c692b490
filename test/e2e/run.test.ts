import { writeFile } from 'node:fs/promises'
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { runCli } from '../../src/cli/main.js'
import { type RelayLogEntry, runRelay, type RunRelayOptions } from '../../src/runtime/process/index.js'
import { fakeTerminal, runOnDatabase } from '../support/commands/fake-terminal.js'
import { startOutbox } from '../support/commands/outbox-command.js'
import { freshDatabase } from '../support/database/postgres.js'
import { insertEvents, startProcessRig } from '../support/commands/relay-process.js'
import { gate } from '../support/relay/scripted-publisher.js'

const database = await freshDatabase('run')
const rig = await startProcessRig(database.url())
afterAll(() => rig.stop())
await database.query(`CREATE USER ${database.name} IN ROLE outbox_relay, outbox_cleanup, outbox_monitor`)
const databaseUrl = database.url(database.name)
const runArgs = ['run', '--config', rig.file]
const pollOptions = { timeout: 60_000 }

beforeEach(async () => {
  await database.query('DELETE FROM outbox.queue; DELETE FROM outbox.events; DELETE FROM outbox.leases')
  await database.query('UPDATE outbox.destinations SET paused_until = DEFAULT, failures = 0')
  rig.received.length = 0
  rig.respond = () => 200
})

async function startEmbeddedRelay(options: Partial<RunRelayOptions> = {}) {
  const [stop, logs] = [new AbortController(), [] as RelayLogEntry[]]
  const log = (entry: RelayLogEntry) => void logs.push(entry)
  const ended = runRelay({ config: rig.config, databaseUrl, port: 0, signal: stop.signal, log, ...options })
  onTestFinished(async () => {
    stop.abort()
    await Promise.allSettled([ended])
  })

  const url = String(await vi.waitUntil(() => logs[0]?.['url'], pollOptions))
  return { stop, logs, ended, url, get: async (path: string) => (await fetch(url + path)).text() }
}

const runCommand = (...args: readonly string[]) => outbox(...runArgs, ...args)

const outbox = (...args: readonly string[]) => runOnDatabase(databaseUrl, args)

describe('an embedded relay', () => {
  it('runs delivery, cleanup and monitoring without leaking ports, connections or signal handlers', async () => {
    const listenerCount = process.listenerCount('SIGTERM')
    const { stop, ended, url, get } = await startEmbeddedRelay()

    await database.query(insertEvents([1, 2], 'key'))
    for (const line of [
      'outbox_delivery_latency_seconds_count{installation="shop",destination="hook"} 2',
      'outbox_failed_events{installation="shop"} 0',
      'outbox_cleanup_behind{installation="shop"} 0',
    ]) {
      await expect.poll(() => get('/metrics'), pollOptions).toContain(line)
    }

    expect(rig.received).toEqual(['{"n":1}', '{"n":2}'])
    expect([await get('/healthz'), await get('/readyz')]).toEqual(['ok\n', 'ok\n'])
    expect(new URL(url).hostname).toBe('127.0.0.1')
    expect(process.listenerCount('SIGTERM')).toBe(listenerCount)

    stop.abort()
    expect(await ended).toEqual({ delivered: 2, failed: 0, waiting: 0 })
    await expect(get('/healthz')).rejects.toThrow('fetch failed')
    await expect
      .poll(() => database.query('SELECT pid FROM pg_stat_activity WHERE usename = $1', [database.name]), pollOptions)
      .toEqual([])
  })

  it('warns if its configuration differs from the database and leaves the routes unchanged', async () => {
    const logs: RelayLogEntry[] = []
    const config = { ...rig.config, destinations: { other: rig.config.destinations.hook } }

    await runRelay({ config, databaseUrl: database.url(), once: true, log: (entry) => void logs.push(entry) })

    expect(logs.filter(({ logId }) => logId === 'configuration-drift')).toMatchObject([
      { destination: 'other' },
      { destination: 'hook' },
      { destination: null },
    ])
    expect(await database.query('SELECT destination FROM outbox.routes')).toEqual([{ destination: 'hook' }])
  })

  it('reports a declared consumer as missing events until the file is migrated', async () => {
    const config = { ...rig.config, alarms: { consumers: { stock: ['OrderPlaced'] } } }
    const metric = 'outbox_missed_events{installation="shop",consumer="stock"}'
    const migrate = async (fileConfig: object) => {
      await writeFile(rig.file, JSON.stringify(fileConfig))
      const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: database.url() } })
      expect(await runCli(['migrate', '--config', rig.file], terminal)).toBe(0)
    }
    const listDrift = (logs: RelayLogEntry[]) => logs.filter(({ logId }) => logId === 'configuration-drift')
    onTestFinished(() => migrate(rig.config))

    const before = await startEmbeddedRelay({ config })
    await expect.poll(() => before.get('/metrics'), pollOptions).toContain(`${metric} 1`)
    await expect.poll(() => listDrift(before.logs), pollOptions).toHaveLength(1)

    await migrate(config)
    const after = await startEmbeddedRelay({ config })
    await expect.poll(() => after.get('/metrics'), pollOptions).toContain(`${metric} 0`)

    const logs: RelayLogEntry[] = []
    await runRelay({ config, databaseUrl, once: true, log: (entry) => void logs.push(entry) })
    expect(listDrift(logs)).toEqual([])
  })

  it.each([
    ['a missing databaseUrl', { databaseUrl: undefined }, 'databaseUrl is missing'],
    [
      'a databaseUrl that it cannot connect to',
      { databaseUrl: database.url('nobody_has_this_name') },
      'nobody_has_this_name',
    ],
    ['a graceSeconds of 0', { graceSeconds: 0 }, 'graceSeconds must be'],
    [
      'a configuration without an installation',
      { config: { destinations: rig.config.destinations } },
      'installation is missing',
    ],
    [
      "another installation's outbox",
      { config: { ...rig.config, installation: 'other' } },
      'is served by installation "shop"',
    ],
    [
      'a destination that only a stack can create',
      { config: { ...rig.config, destinations: { q: { type: 'sqs', create: {} } } } },
      'destinations.q.create requires a stack',
    ],
  ])('rejects %s at startup', async (_, options, message) => {
    await expect(runRelay({ config: rig.file, databaseUrl, log: () => undefined, ...options })).rejects.toThrow(message)
  })
})

describe('outbox run', () => {
  it('finishes the in-flight delivery on SIGTERM and releases unsent events without counting an attempt', async () => {
    const responseGate = gate()
    rig.respond = () => responseGate.opened.then(() => 200)
    await database.query(insertEvents([1, 2], 'key'))

    const relay = startOutbox([...runArgs, '--port', '0', '--grace-seconds', '100'], {
      OUTBOX_DATABASE_URL: databaseUrl,
    })
    onTestFinished(() => relay.signal('SIGKILL'))
    const { url } = JSON.parse(await relay.firstLine) as { url: string }
    await expect.poll(() => rig.received, pollOptions).toHaveLength(1)

    relay.signal('SIGTERM')
    await expect.poll(async () => (await fetch(`${url}/readyz`)).text(), pollOptions).toContain('stopping')
    responseGate.open()
    const { code, out, err } = await relay.ended

    expect({ code, err }).toEqual({ code: 0, err: '' })
    const lines = out
      .trim()
      .split('\n')
      .map((line): unknown => JSON.parse(line))

    expect(lines[0]).toMatchObject({ logId: 'process-started', schema: 'outbox' })
    expect(lines).toContainEqual(expect.objectContaining({ logId: 'process-stopped', service: 'shop', delivered: 1 }))
    expect(await database.query('SELECT attempts, tries, crashes FROM outbox.queue')).toEqual([
      { attempts: 0, tries: 0, crashes: 0 },
    ])

    // Without the release, the lease would block this run for five minutes.
    expect((await runCommand('--once')).code).toBe(0)
    expect(rig.received).toEqual(['{"n":1}', '{"n":2}'])
  })

  it('--once exits with 1 if the destination is down', async () => {
    rig.respond = () => 503
    await database.query(insertEvents([1]))

    const { code, err } = await runCommand('--once')

    expect(err).toContain('1 event could not be delivered (0 failed, 1 waiting)')
    expect(code).toBe(1)
  })

  it('--once exits with 1 for a previously failed event only if it blocks another event', async () => {
    rig.respond = () => 422
    await database.query(insertEvents([1], 'blocked'))

    expect(await runCommand('--once')).toMatchObject({
      code: 1,
      err: expect.stringContaining('(1 failed, 0 waiting)') as string,
    })
    expect(await runCommand('--once')).toMatchObject({ code: 0, err: '' })

    await database.query(insertEvents([2], 'blocked'))
    expect(await runCommand('--once')).toMatchObject({
      code: 1,
      err: expect.stringContaining('(0 failed, 1 waiting)') as string,
    })
  })

  it("--once exits with 1 if outbox migrate has not registered any of the --config file's destinations", async () => {
    const { hook } = rig.config.destinations
    await writeFile(`${rig.file}.renamed`, JSON.stringify({ ...rig.config, destinations: { renamed: hook } }))
    const runRenamed = () => outbox('run', '--once', '--config', `${rig.file}.renamed`)

    expect(await runRenamed()).toMatchObject({
      code: 1,
      err: expect.stringContaining('none of the destinations in this file') as string,
    })

    await database.query(insertEvents([1]))
    expect((await runRenamed()).err).toContain('(0 failed, 1 waiting)')
  })

  it('--once exits with 1 if an undelivered event is missing from outbox.queue', async () => {
    await database.query(`${insertEvents([1])}; DELETE FROM outbox.queue`)
    expect(await runCommand('--once')).toMatchObject({
      code: 1,
      err: expect.stringContaining('events are not in any queue') as string,
    })
  })

  it('exits with 4 if the schema has not been migrated', async () => {
    const { code, err } = await runCommand('--schema', 'absent', '--port', '0')
    expect(err).toContain('run the migration')
    expect(code).toBe(4)
  })
})
