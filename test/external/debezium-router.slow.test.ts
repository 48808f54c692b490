import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../src/cli/main.js'
import type { Connector } from '../../src/destinations/debezium/connector.js'
import { startMysql } from '../../src/local/mysql/server.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { MYSQL_FOR_DEBEZIUM, startKafkaConnect } from '../support/destinations/kafka-connect.js'
import { QUICK_JVM, startKafka } from '../support/destinations/kafka.js'
import { mysqlQueueRig, queueRig } from '../support/database/queue-rig.js'
import { findCodeBlocks } from '../support/manual/code-blocks.js'

const POLL_OPTIONS = { timeout: 120_000, interval: 500 }
const STRING_CONVERTER = 'org.apache.kafka.connect.storage.StringConverter'
const KEYS = ['1', '2', '3', '4', '5', '6', '7', 'clé-😀']

/** A record as Kafka's Java consumer sees it. Strings and bytes are Base64-encoded. */
interface JavaRecord {
  readonly topic: string
  readonly partition: number
  readonly key: string | null
  readonly value: string | null
  readonly headers: readonly (string | null)[]
}

const [kafka, postgres, mysql] = await Promise.all([
  startKafka(),
  startPostgres(),
  startMysql({ settings: MYSQL_FOR_DEBEZIUM }),
])
const { bootstrapServers } = kafka
const connect = await startKafkaConnect(bootstrapServers)
const directory = await mkdtemp(join(tmpdir(), 'outbox-router-'))
afterAll(async () => {
  await connect.stop()
  await Promise.all([kafka.stop(), postgres.stop(), mysql.stop(), rm(directory, { recursive: true })])
})

const guide = (await readFile('docs/guide/kafka.md', 'utf8')).split("## Replace Debezium's outbox router")[1]!
const example = findCodeBlocks(guide, 'json')[0]!
const documentedDestination = (JSON.parse(example) as { destinations: { order: { headers: object } } }).destinations
  .order
const ADOPT_COMMAND = 'outbox adopt --table outbox '
const documentedFlags = findCodeBlocks(guide, 'sh')
  .find((code) => code.startsWith(ADOPT_COMMAND))!
  .slice(ADOPT_COMMAND.length)
  .replaceAll('\\\n', '')
  .trim()
  .split(/\s+/)

/** Returns the topics' records sorted by topic, key and offset, because different keys can interleave in any order. */
async function readWithJava(topics: readonly string[]): Promise<JavaRecord[]> {
  const program = [
    ...QUICK_JVM,
    '-cp',
    kafka.classPath,
    'test/external/kafka/DumpTopics.java',
    bootstrapServers,
    ...topics,
  ]
  const { stdout } = await promisify(execFile)('java', program, { timeout: 240_000, maxBuffer: 2 ** 26 })

  const records = stdout
    .trim()
    .split('\n')
    .map((line): JavaRecord => {
      const [topic, partition, ...fields] = line.split(',')
      const [key = null, value = null, ...headers] = fields.map((field) => (field === '-' ? null : field))
      return { topic: topic!, partition: Number(partition), key, value, headers }
    })
  return records.toSorted(
    (left, right) => left.topic.localeCompare(right.topic) || (left.key ?? '').localeCompare(right.key ?? ''),
  )
}

async function waitForRecords(topic: string, count: number): Promise<void> {
  await expect.poll(async () => (await kafka.read(topic)).length, POLL_OPTIONS).toBe(count)
}

/** Encodes `{ id: long, note: bytes }` in Avro with the schema registry prefix for schema ID 7. */
function encodeAvro(id: number, note: Buffer): Buffer {
  const encodeLong = (value: number): number[] => {
    const bytes: number[] = []
    let rest = value * 2
    for (; rest > 0x7f; rest >>>= 7) {
      bytes.push((rest & 0x7f) | 0x80)
    }
    return [...bytes, rest]
  }
  return Buffer.concat([Buffer.from([0, 0, 0, 0, 7, ...encodeLong(id), ...encodeLong(note.length)]), note])
}

const buildBytes = (length: number): Buffer => Buffer.from(Array.from({ length }, (_, index) => 255 - (index % 256)))

describe.each([
  { engine: 'postgres', url: postgres.url() },
  { engine: 'mysql', url: mysql.url('mysql') },
])('Debezium compatibility on $engine', async ({ engine, url }) => {
  const isMysql = engine === 'mysql'
  const admin = (isMysql ? mysqlQueueRig : queueRig)(url)
  const session = await admin.openSession()
  const connectorUrl = Object.assign(new URL(url), { username: 'debezium', password: 'test' }).href
  const file = join(directory, `${engine}.json`)

  async function outbox(...args: string[]): Promise<string> {
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })
    expect(await runCli(args, terminal), terminal.errText()).toBe(0)
    return terminal.outText()
  }

  const configure = (destinations: object, routes: readonly object[] = []): Promise<void> =>
    writeFile(file, JSON.stringify({ installation: engine, destinations, routes }))

  /** Returns a connector that uses Debezium's built-in outbox router in a typical configuration. */
  async function buildRouterConnector(table: string): Promise<Connector> {
    const name = `${engine}-${table}`
    const { config } = JSON.parse(await outbox('debezium')) as Connector
    const source = Object.entries(config).filter(([key]) =>
      /^(connector|plugin|database|schema|snapshot|include|topic)\./.test(key),
    )

    const engineConfig: Record<string, string> = isMysql
      ? {
          'database.include.list': 'shop',
          'database.server.id': String(table.length),
          'schema.history.internal.kafka.topic': name,
        }
      : { 'slot.name': table, 'publication.name': table, 'publication.autocreate.mode': 'filtered' }
    return {
      name,
      config: {
        ...Object.fromEntries(source),
        ...engineConfig,
        'topic.prefix': name,
        'table.include.list': `shop.${table}`,
        'heartbeat.interval.ms': '1000',
        'key.converter': STRING_CONVERTER,
        'value.converter': 'io.debezium.converters.BinaryDataConverter',
        'value.converter.delegate.converter.type': STRING_CONVERTER,
        'extended.headers.enabled': 'false',
        transforms: 'outbox',
        'transforms.outbox.type': 'io.debezium.transforms.outbox.EventRouter',
        'transforms.outbox.route.topic.replacement': `${name}.router.\${routedByValue}`,
        'transforms.outbox.route.tombstone.on.empty.payload': 'true',
        'transforms.outbox.table.fields.additional.placement': 'type:header:eventType,tenant:header:Tenant-Id',
      },
    }
  }

  beforeAll(async () => {
    await outbox('migrate', '--installation', engine)
    await admin.query('CREATE SCHEMA shop')
    await admin.query(`CREATE USER debezium ${isMysql ? "IDENTIFIED BY 'test'" : 'SUPERUSER'}`)
    if (isMysql) {
      await admin.query('GRANT SELECT ON shop.* TO debezium')
    }
    for (const sql of (await outbox('debezium', '--sql')).trim().split('\n')) {
      await admin.query(sql)
    }
  }, 300_000)

  it.each([
    { table: 'outbox', column: isMysql ? 'TEXT' : 'jsonb', format: 'raw' },
    { table: 'avro_outbox', column: isMysql ? 'LONGBLOB' : 'bytea', format: 'binary' },
  ])(
    "Debezium's outbox router and the relay publish the same records from a payload column of type $column",
    async ({ table, column, format }) => {
      const aggregates = ['order', 'customer']
      const buildTopicName = (publisher: string, aggregate: string): string =>
        `${engine}-${table}.${publisher}.${aggregate}`
      const topics = ['router', 'relay'].flatMap((publisher) =>
        aggregates.map((aggregate) => buildTopicName(publisher, aggregate)),
      )
      for (const topic of topics) {
        await kafka.createTopic(topic, { partitions: 5 })
      }

      await admin.query(`CREATE TABLE shop.${table} (
      id ${isMysql ? 'CHAR(36)' : 'uuid'} PRIMARY KEY,
      aggregatetype VARCHAR(255) NOT NULL,
      aggregateid VARCHAR(255) NOT NULL,
      type VARCHAR(255) NOT NULL,
      tenant VARCHAR(255),
      payload ${column}
    )`)
      const router = await buildRouterConnector(table)
      await connect.add(router, connectorUrl)

      const headers = {
        ...documentedDestination.headers,
        eventType: { column: 'event_type' },
        'Tenant-Id': { header: 'tenant' },
      }
      const buildDestination = (aggregate: string): object => ({
        ...documentedDestination,
        bootstrapServers,
        topic: buildTopicName('relay', aggregate),
        format,
        headers,
      })

      await configure(Object.fromEntries(aggregates.map((aggregate) => [aggregate, buildDestination(aggregate)])))
      await outbox('migrate', '--config', file)
      const tenant = `headers=${isMysql ? 'JSON_OBJECT' : 'json_build_object'}('tenant', tenant)`
      await outbox('adopt', '--table', `shop.${table}`, ...documentedFlags, '--map', tenant)

      const payloads = [0, 1, 2].map((n) =>
        format === 'binary'
          ? encodeAvro(n, buildBytes([0, 300, 60_000][n]!))
          : `{"n": ${n}, "big": 9007199254740993, "name": "Zoë 😀"}`,
      )
      for (const [round, payload] of [...payloads, null].entries()) {
        for (const aggregate of aggregates) {
          for (const key of KEYS) {
            const values = [randomUUID(), aggregate, key, 'Größe', ['t1', null, '東京', ''][round], payload]
            // Debezium users delete the row immediately because it's already in the log.
            await session.query('BEGIN')
            await session.query(`INSERT INTO shop.${table} VALUES ($1, $2, $3, $4, $5, $6)`, values)
            await session.query(`DELETE FROM shop.${table}`)
            await session.query('COMMIT')
          }
        }
      }

      await outbox('run', '--once', '--config', file)
      for (const topic of topics) {
        await waitForRecords(topic, KEYS.length * 4)
      }
      await connect.stopConnector(router.name)

      const records = await readWithJava(topics)
      const selectRecords = (publisher: string): JavaRecord[] =>
        records
          .filter(({ topic }) => topic.includes(publisher))
          .map((record) => ({ ...record, topic: record.topic.replace(publisher, '.') }))
      const expected = selectRecords('.router.')

      expect(selectRecords('.relay.')).toEqual(expected)
      expect(new Set(expected.map(({ partition }) => partition)).size).toBeGreaterThan(2)
      expect(new Set(expected.map(({ value }) => value))).toEqual(
        new Set([...payloads.map((payload) => Buffer.from(payload).toString('base64')), null]),
      )
    },
  )

  it('an outdated connector fails until it is regenerated, then publishes the same records as a Kafka destination', async () => {
    const tenant = { header: 'Tenant-Id' }
    const variants = {
      plain: {},
      mapped: { tombstones: true, headers: { id: { column: 'id' }, tenant, stage: { value: 'prod' } } },
      bytes: { tombstones: true, format: 'binary', contentType: 'application/avro' },
      bare: { format: 'raw', ownHeaders: false, headers: { 'content-type': { value: 'text/plain' }, tenant } },
    }
    const buildTopicName = (type: string, variant: string): string => `${engine}.${type}.${variant}`
    const destinations = Object.fromEntries(
      Object.entries(variants).flatMap(([variant, options]) => [
        [`kafka.${variant}`, { type: 'kafka', bootstrapServers, topic: buildTopicName('kafka', variant), ...options }],
        [`debezium.${variant}`, { type: 'debezium', topic: buildTopicName('debezium', variant), ...options }],
      ]),
    ) as Record<string, { topic: string }>

    const topics = Object.values(destinations).map(({ topic }) => topic)
    for (const topic of topics) {
      await kafka.createTopic(topic, { partitions: 3 })
    }
    await configure(destinations, [{ eventType: '*', to: Object.keys(destinations) }])

    // The connector is running while a migration adds the columns, as in an upgrade.
    for (const name of ['record_bytes', 'header_1', 'header_8']) {
      await admin.query(`ALTER TABLE outbox.debezium_feed DROP COLUMN ${name}`)
    }
    const generateConnector = async (...args: string[]): Promise<Connector> => {
      const { name, config } = JSON.parse(await outbox('debezium', ...args)) as Connector
      return { name, config: { ...config, 'heartbeat.interval.ms': '1000' } }
    }

    const outdatedConnector = await generateConnector()
    await connect.add(outdatedConnector, connectorUrl)
    await outbox('migrate', '--config', file)

    const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`
    const buildBinaryPayload = (length: number): string =>
      JSON.stringify({ base64: buildBytes(length).toString('base64') })
    const events = [
      ['k', buildBinaryPayload(256), JSON.stringify({ 'Tenant-Id': 't1', traceparent })],
      ['k', buildBinaryPayload(0), '{"Tenant-Id": null}'],
      ['clé-😀', buildBinaryPayload(200_000), '{"Tenant-Id": "東京"}'],
      ['k', 'null', null],
    ]
    for (const values of events) {
      await admin.query(
        `INSERT INTO outbox.events (event_type, ordering_key, payload, headers) VALUES ('Größe', $1, $2, $3)`,
        values,
      )
    }

    await outbox('run', '--once', '--config', file)
    await expect(connect.waitForOffset(outdatedConnector.name, () => false)).rejects.toThrow(
      /debezium\.\w+\/[\da-f]{8}-[01]{12}/,
    )

    const runningConfig = await connect.request<Record<string, string>>('GET', `/${outdatedConnector.name}/config`)
    const connection = Object.entries(runningConfig).filter(([key]) => /^(database|schema\.history)\./.test(key))
    await connect.stopConnector(outdatedConnector.name)
    const { config } = await generateConnector('--config', file)
    await connect.request('PUT', `/${outdatedConnector.name}/config`, { ...config, ...Object.fromEntries(connection) })
    await connect.request('PUT', `/${outdatedConnector.name}/resume`)

    // A failed connector resends its unconfirmed records.
    const deduplicate = <Item>(items: readonly Item[]): Item[] => [
      ...new Map(items.map((item) => [JSON.stringify(item), item])).values(),
    ]
    for (const topic of topics) {
      const count = async (): Promise<number> =>
        deduplicate((await kafka.read(topic)).map(({ value, headers }) => [value, headers])).length
      await expect.poll(count, POLL_OPTIONS).toBe(events.length)
    }
    await connect.stopConnector(outdatedConnector.name)

    const records = deduplicate(await readWithJava(topics))
    const selectRecords = (type: string): JavaRecord[] =>
      records
        .filter(({ topic }) => topic.includes(type))
        .map((record) => ({ ...record, topic: record.topic.replace(type, '.') }))

    expect(selectRecords('.kafka.')).toHaveLength(events.length * Object.keys(variants).length)
    expect(selectRecords('.debezium.')).toEqual(selectRecords('.kafka.'))
  })
})
