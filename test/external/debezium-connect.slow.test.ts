import { randomUUID } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../src/cli/main.js'
import type { Connector } from '../../src/destinations/debezium/connector.js'
import { startMysql } from '../../src/local/mysql/server.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { MYSQL_FOR_DEBEZIUM, startKafkaConnect } from '../support/destinations/kafka-connect.js'
import type { StoredRecord } from '../support/destinations/kafka-topics.js'
import { startKafka } from '../support/destinations/kafka.js'
import { mysqlQueueRig, queueRig } from '../support/database/queue-rig.js'

const POLL_OPTIONS = { timeout: 120_000, interval: 500 }
const WRITERS = 4
const KEYS = 40
const EVENTS_PER_PHASE = 300

const [kafka, postgres, mysql] = await Promise.all([
  startKafka(),
  startPostgres(),
  startMysql({ settings: MYSQL_FOR_DEBEZIUM }),
])
const connect = await startKafkaConnect(kafka.bootstrapServers)
const directory = await mkdtemp(join(tmpdir(), 'outbox-debezium-'))
afterAll(async () => {
  await connect.stop()
  await Promise.all([kafka.stop(), postgres.stop(), mysql.stop(), rm(directory, { recursive: true })])
})

describe.each([
  { engine: 'postgres', url: postgres.url() },
  { engine: 'mysql', url: mysql.url('mysql') },
])('Kafka Connect on $engine', ({ engine, url }) => {
  const isMysql = engine === 'mysql'
  const open = isMysql ? mysqlQueueRig : queueRig
  const buildUserUrl = (username: string): string => Object.assign(new URL(url), { username, password: 'test' }).href
  const [admin, service] = [open(url), open(buildUserUrl('service'))]
  const [topic, connector, file] = [`${engine}.orders`, `outbox-${engine}`, join(directory, `${engine}.json`)]
  let stopRelay = (): Promise<unknown> => Promise.resolve()

  async function outbox(...args: string[]): Promise<string> {
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })
    expect(await runCli(args, terminal), terminal.errText()).toBe(0)
    return terminal.outText()
  }

  const operate = (...args: string[]): Promise<string> => outbox(...args, '--destination', 'orders', '--reason', 'test')
  const setupSql = async (): Promise<string[]> => (await outbox('debezium', '--sql')).trim().split('\n')

  async function deploy(type: 'kafka' | 'debezium'): Promise<void> {
    const orders = { type, topic, ...(type === 'kafka' && { bootstrapServers: kafka.bootstrapServers }) }
    await writeFile(file, JSON.stringify({ installation: engine, source: 'urn:shop', destinations: { orders } }))
    await outbox('migrate', '--config', file)

    await stopRelay()
    const stop = new AbortController()
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: buildUserUrl('relay') }, stop: stop.signal })
    const running = runCli(['run', '--config', file, '--port', '0'], terminal)
    stopRelay = () => {
      stop.abort()
      return running
    }
  }

  async function waitForConnector(): Promise<void> {
    if (isMysql) {
      const [log] = await admin.query<{ File: string; Position: number }>('SHOW BINARY LOG STATUS')
      await connect.waitForOffset(
        connector,
        (offset) => offset['file'] === log!.File && Number(offset['pos']) >= log!.Position,
      )
      return
    }

    const [now] = await admin.query<{ lsn: string }>('SELECT pg_current_wal_lsn() AS lsn')
    const sql = 'SELECT 1 FROM pg_replication_slots WHERE confirmed_flush_lsn >= $1'
    await expect.poll(() => admin.query(sql, [now!.lsn]), POLL_OPTIONS).toHaveLength(1)
  }

  /** Waits until each event has arrived at least `times` times and returns the records. */
  async function waitForRecords(eventIds: readonly string[], times = 1): Promise<StoredRecord[]> {
    let records: StoredRecord[] = []
    const findMissingIds = async (): Promise<string[]> => {
      records = (await kafka.read(topic)).filter(({ headers }) => eventIds.includes(headers['eventId']!))
      const receivedIds = records.map(({ headers }) => headers['eventId'])
      return eventIds.filter((id) => receivedIds.filter((other) => other === id).length < times)
    }

    await expect.poll(findMissingIds, POLL_OPTIONS).toEqual([])
    return records
  }

  async function insert(key: string | null, payload: string, headers: string | null = null): Promise<string> {
    const id = randomUUID()
    const sql = `INSERT INTO outbox.events (id, event_type, ordering_key, payload, headers) VALUES ($1, 'Größe', $2, $3, $4)`
    await service.query(sql, [id, key, payload, headers])
    return id
  }

  beforeAll(async () => {
    await kafka.createTopic(topic)
    await outbox('migrate', '--installation', engine)

    await admin.query(`CREATE USER debezium ${isMysql ? "IDENTIFIED BY 'test'" : 'REPLICATION'}`)
    for (const [user, roles] of Object.entries({
      service: 'outbox_writer',
      relay: 'outbox_relay, outbox_cleanup, outbox_monitor',
    })) {
      await admin.query(`CREATE USER ${user} ${isMysql ? "IDENTIFIED BY 'test' DEFAULT" : 'IN'} ROLE ${roles}`)
      // This lets the user connect to the database in the URL.
      if (isMysql) {
        await admin.query(`GRANT SHOW VIEW ON mysql.* TO ${user}`)
      }
    }

    for (const sql of await setupSql()) {
      await admin.query(sql)
    }
    const { name, config } = JSON.parse(await outbox('debezium')) as Connector
    await connect.add({ name, config: { ...config, 'heartbeat.interval.ms': '1000' } }, buildUserUrl('debezium'))
  }, 300_000)

  afterAll(async () => {
    await stopRelay()
    await connect.stopConnector(connector)
  })

  it('publishes the same records as a Kafka destination and continues past an oversized record', async () => {
    await deploy('debezium')
    await stopRelay()
    const smallIds = [
      await insert('clé-😀', '{ "a":1.10,\n"a":"\\u0041\uFFFF😀" }', '{"traceparent":"00-ab-01","X-Tenant":"a"}'),
      await insert(null, '[]'),
    ]
    await waitForRecords(smallIds)

    await deploy('debezium')
    const oversizedId = await insert(null, JSON.stringify(['x'.repeat(1_500_000)]))
    const eventIds = [...smallIds, await insert('large', JSON.stringify(['x'.repeat(999_000)]), '{"name":"é"}')]
    await waitForRecords(eventIds)
    await expect.poll(() => outbox('show', oversizedId), POLL_OPTIONS).toContain('PayloadTooLarge')

    await deploy('kafka')
    await operate('replay')

    const records = await waitForRecords(eventIds, 2)
    const fingerprints = records.map(({ key, partition, value, headers }) =>
      JSON.stringify([key, key && partition, value, headers]),
    )
    expect(new Set(fingerprints).size).toBe(eventIds.length)
  })

  it('loses and reorders no events when switching from the relay to Debezium and back under load', async () => {
    await deploy('kafka')
    const writtenEvents: { id: string; key: string }[] = []
    const stop = new AbortController()
    onTestFinished(() => stop.abort())

    const writers = Array.from({ length: WRITERS }, async (_, writer) => {
      for (let count = 0; !stop.signal.aborted; count++) {
        // Three events in a row share a key. Every seventh has a header that makes it go through the relay.
        const key = `key-${(Math.floor(count / 3) * WRITERS + writer) % KEYS}`
        writtenEvents.push({ key, id: await insert(key, '{}', count % 7 === 0 ? '{"name":"é"}' : null) })
        await sleep(20)
      }
    })

    const keepWriting = (): Promise<void> =>
      expect.poll(() => writtenEvents.length, POLL_OPTIONS).toBeGreaterThan(writtenEvents.length + EVENTS_PER_PHASE)

    await keepWriting()
    await operate('pause')
    await deploy('debezium')
    await operate('resume')
    await keepWriting()

    // Make the connector lag so that the relay would overtake it if the switch didn't wait.
    await connect.request('PUT', `/${connector}/pause`)
    await keepWriting()
    await operate('pause')
    await deploy('kafka')
    await keepWriting()

    await connect.request('PUT', `/${connector}/resume`)
    await waitForConnector()
    await operate('resume')

    await keepWriting()
    stop.abort()
    await Promise.all(writers)

    const records = await waitForRecords(writtenEvents.map(({ id }) => id))
    for (const key of new Set(writtenEvents.map((event) => event.key))) {
      const keyRecords = records.filter((record) => record.key === key)
      expect(new Set(keyRecords.map(({ partition }) => partition)).size).toBe(1)
      const firstArrivals = [...new Set(keyRecords.map(({ headers }) => headers['eventId']))]
      expect(firstArrivals).toEqual(writtenEvents.filter((event) => event.key === key).map(({ id }) => id))
    }

    const debeziumReceipts = await admin.query(
      `SELECT 1 FROM outbox.receipts WHERE broker_message_id = 'handed to Debezium'`,
    )
    expect(debeziumReceipts.length).toBeGreaterThan(EVENTS_PER_PHASE)
  })

  it.skipIf(isMysql)('advances the replication slot even if only non-outbox tables change', async () => {
    await deploy('debezium')

    await admin.query('CREATE TABLE unrelated AS SELECT generate_series(1, 1000)')
    await waitForConnector()

    expect(await outbox('metrics', '--once')).toMatch(/^outbox_replication_slot_down\S+ 0$/m)
  })

  it('publishes missed events after outbox replay if the replication slot or binary log was lost', async () => {
    await deploy('debezium')
    await connect.stopConnector(connector)
    const from = new Date().toISOString()
    const lostIds = await service.write('Made', 'lost', 50)

    const dropSlot = async (): Promise<void> => {
      await expect.poll(() => outbox('status'), POLL_OPTIONS).toContain('is inactive')
      await admin.query('SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots')
    }

    if (isMysql) {
      await admin.query('RESET BINARY LOGS AND GTIDS TO 100')
    } else {
      expect((await admin.store.replicationSlot())?.lagBytes).toBeGreaterThan(5000)
      await dropSlot()
      expect(await outbox('status')).toContain('is missing')
    }

    await connect.request('PUT', `/${connector}/resume`)
    await expect(connect.waitForOffset(connector, () => false)).rejects.toThrow('no longer available')

    // Follow the runbook's steps.
    await connect.stopConnector(connector)
    await connect.request('DELETE', `/${connector}/offsets`)
    if (!isMysql) {
      if ((await admin.store.replicationSlot())?.state !== 'missing') {
        await dropSlot()
      }
      await admin.query((await setupSql()).at(-1)!)
    }

    await connect.request('PUT', `/${connector}/resume`)
    await connect.waitForOffset(connector)
    expect((await kafka.read(topic)).filter(({ key }) => key === 'lost')).toEqual([])

    await operate('replay', '--from', from)
    expect([...new Set((await waitForRecords(lostIds)).map(({ headers }) => headers['eventId']))]).toEqual(lostIds)
  })
})
