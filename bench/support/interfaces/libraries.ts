// Times the writer and the inbox through the Data API and the newest version of each supported library.
import { randomUUID } from 'node:crypto'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { RDSData } from '@aws-sdk/client-rds-data'
import { CleanUp } from '../../../scripts/support/cleanup.js'
import type * as DataApi from '../../../src/client/drivers/data-api.js'
import type * as EntryPoint from '../../../src/client/drivers/sql.js'
import { copyBuild, fetchNewestVersion, installService } from '../../../test/rigs/libraries/install.js'
import { libraries, type Library } from '../../../test/rigs/libraries/libraries.js'
import { buildOrderPayload } from '../order-payload.js'
import { engineTitles } from '../outboxes.js'
import type { SuiteContext } from '../suite.js'
import { buildPlainOutboxSql } from '../transactions.js'
import { resolveEntryPoint, THIS_BUILD, type Case, type Comparisons, type Sample } from './comparisons.js'
import type { Stack } from './stack.js'

/** The part of adapters.mjs that runs transactions. */
interface Connection {
  readonly database?: unknown
  begin(work: (tx: never) => Promise<unknown>): Promise<unknown>
  run(tx: never, sql: string): PromiseLike<unknown>
  /** Runs a statement with the parameters `:p0`, `:p1` and so on. The Data API limits the length of the SQL. */
  runWithValues?(tx: never, sql: string, values: readonly string[]): Promise<unknown>
}

/** One library, with and without this package. */
interface Subject {
  readonly plain: Connection
  readonly load: (build: string) => Promise<{ readonly entryPoint: typeof EntryPoint; readonly connection: Connection }>
}

interface Workload {
  readonly title: string
  build(subject: Subject, stack: Stack): Pick<Case, 'ours' | 'plain'>
}

const MESSAGES_PER_BATCH = 10
const WORKLOADS: readonly Workload[] = [
  { title: 'a write of 1 kB', build: writing({ count: 1, bytes: 1000, transactions: 10 }) },
  {
    title: 'a write with an idempotency key',
    build: writing({ count: 1, bytes: 1000, transactions: 10, hasKeys: true }),
  },
  { title: 'a write of 100 kB', build: writing({ count: 1, bytes: 100_000, transactions: 2 }) },
  {
    title: 'a write of 50 events with idempotency keys',
    build: writing({ count: 50, bytes: 1000, transactions: 1, hasKeys: true }),
  },
  { title: 'a message of 1 kB', build: consuming(1000) },
  { title: 'a message of 100 kB', build: consuming(100_000) },
]

export async function compareLibraries(stack: Stack, comparisons: Comparisons, context: SuiteContext): Promise<void> {
  const folders = new CleanUp()
  context.atEnd(() => folders.run())
  const cache = path.resolve(context.cache ?? (await folders.directory()))
  const connections = new CleanUp()
  context.atEnd(() => connections.run())

  await stack.query(buildPlainOutboxSql(stack.engine, 'plain_outbox'))
  await stack.query('CREATE TABLE plain_inbox (event_id varchar(36) PRIMARY KEY)')
  await stack.query('CREATE TABLE effects (id varchar(36) PRIMARY KEY)')

  const openers = new Map([['data-api', () => Promise.resolve(openDataApi(stack))]])
  for (const library of libraries.filter(({ engines }) => engines?.includes(stack.engine) ?? true)) {
    openers.set(library.adapter, () => openLibrary(library, stack, cache, connections))
  }

  for (const [name, open] of openers) {
    let subject: Subject | undefined
    for (const workload of WORKLOADS) {
      const measure = `${engineTitles[stack.engine]}, ${name}, ${workload.title}`
      if (comparisons.isSelected(measure)) {
        subject ??= await open()
        await comparisons.run({ measure, samplesPerRound: 5, warmUpSamples: 4, ...workload.build(subject, stack) })
      }
    }
    await connections.run()
  }
}

async function openLibrary(library: Library, stack: Stack, cache: string, connections: CleanUp): Promise<Subject> {
  const version = await fetchNewestVersion(library)
  const folder = await installService(library, version, THIS_BUILD, cache)
  const adapters = (await import(pathToFileURL(path.join(folder, 'adapters.mjs')).href)) as {
    openLibrary(adapter: string, options: object): Promise<Connection & { entry: string; close(): Promise<void> }>
  }

  const connection = await adapters.openLibrary(library.adapter, { url: stack.description.databaseUrl, version })
  connections.add(() => connection.close())

  const copies = new Map([[THIS_BUILD, path.join(folder, 'node_modules/aurora-outbox-relay')]])
  const load: Subject['load'] = async (build) => {
    const copy = copies.get(build) ?? path.join(folder, 'node_modules/other-build')
    if (!copies.has(build)) {
      copies.set(build, copy)
      await copyBuild(build, copy)
    }
    return { entryPoint: (await import(resolveEntryPoint(copy, connection.entry))) as typeof EntryPoint, connection }
  }
  return { plain: connection, load }
}

function openDataApi({ description, environment }: Stack): Subject {
  Object.assign(process.env, environment)
  const { endpoint, resourceArn, secretArn, database } = description
  const target = { resourceArn, secretArn, database }
  const client = new RDSData({ endpoint })

  const plain: Connection = {
    async begin(work) {
      const { transactionId } = await client.beginTransaction(target)
      await work(transactionId as never)
      await client.commitTransaction({ ...target, transactionId })
    },
    run: (transactionId, sql) => client.executeStatement({ ...target, transactionId, sql }),
    runWithValues(transactionId, sql, values) {
      const parameters = values.map((stringValue, index) => ({ name: `p${index}`, value: { stringValue } }))
      return client.executeStatement({ ...target, transactionId, sql, parameters })
    },
  }

  const load: Subject['load'] = async (build) => {
    const entryPoint = (await import(resolveEntryPoint(build, 'data-api'))) as typeof DataApi
    const ours = entryPoint.createDataApiDatabase({ ...target, client: entryPoint.createRdsDataClient({ endpoint }) })
    const connection: Connection = {
      database: ours,
      begin: (work) => ours.transaction(work as never),
      run: (tx: DataApi.DataApiTransaction, sql) => tx.execute(sql),
    }
    return { entryPoint: entryPoint as never, connection }
  }
  return { plain, load }
}

/** Each event has a new ordering key. The time is per transaction. */
function writing(shape: { count: number; bytes: number; transactions: number; hasKeys?: boolean }): Workload['build'] {
  const { count, bytes, transactions, hasKeys = false } = shape
  const payload = JSON.parse(buildOrderPayload(bytes)) as object
  const buildEvents = () =>
    Array.from({ length: count }, () => ({
      eventType: 'OrderPlaced',
      orderingKey: randomUUID(),
      payload,
      idempotencyKey: hasKeys ? randomUUID() : undefined,
    }))

  return ({ plain, load }, stack) => {
    const toLiteral = (json: string): string => `'${stack.engine === 'mysql' ? json.replaceAll('\\', '\\\\') : json}'`
    const insertRows = async (tx: never): Promise<unknown> => {
      const values = buildEvents().map((event) => JSON.stringify(event.payload))
      const rows = values.map((json, index) => {
        const value = plain.runWithValues === undefined ? toLiteral(json) : `CAST(:p${index} AS json)`
        return `('${randomUUID()}', 'OrderPlaced', 'order', ${value})`
      })

      const sql = `INSERT INTO plain_outbox (id, event_type, aggregate_id, payload) VALUES ${rows.join(', ')}`
      return plain.runWithValues?.(tx, sql, values) ?? plain.run(tx, sql)
    }
    const insert = () => plain.begin(insertRows)

    return {
      plain: { name: 'a plain outbox table', sample: createSample(stack, insert, transactions, transactions) },
      async ours(build) {
        const { entryPoint, connection } = await load(build)
        const outbox = entryPoint.createOutbox()
        const write = () => connection.begin((tx) => outbox.write(tx, buildEvents()))
        return createSample(stack, write, transactions, transactions)
      },
    }
  }
}

/** Each message inserts one row. The time is per message. */
function consuming(bytes: number): Workload['build'] {
  const data = buildOrderPayload(bytes)
  const buildRecords = () =>
    Array.from({ length: MESSAGES_PER_BATCH }, () => ({
      messageId: randomUUID(),
      eventSourceARN: 'arn:aws:sqs:us-east-1:000000000000:stock',
      attributes: { ApproximateReceiveCount: '1' },
      messageAttributes: {},
      body: `{"specversion":"1.0","id":"${randomUUID()}","source":"shop","type":"OrderPlaced","data":${data}}`,
    }))

  return ({ plain, load }, stack) => {
    const handleByHand = async (): Promise<void> => {
      for (const { body } of buildRecords()) {
        const { id } = JSON.parse(body) as { readonly id: string }
        await plain.begin(async (tx) => {
          await plain.run(tx, `INSERT INTO plain_inbox VALUES ('${id}')`)
          await plain.run(tx, `INSERT INTO effects VALUES ('${id}')`)
        })
      }
    }

    return {
      plain: { name: 'a handwritten inbox', sample: createSample(stack, handleByHand, 1, MESSAGES_PER_BATCH) },
      async ours(build) {
        const { entryPoint, connection } = await load(build)
        const inbox = entryPoint.createInbox({ consumer: 'stock', database: connection.database as never })
        const handler = entryPoint.sqsHandler(inbox, {
          OrderPlaced: async ({ id }, tx) => connection.run(tx as never, `INSERT INTO effects VALUES ('${id}')`),
        })

        const handleBatch = async (): Promise<void> => {
          const response = await handler({ Records: buildRecords() }, { getRemainingTimeInMillis: () => 60_000 })
          if (response.batchItemFailures.length > 0) {
            throw new Error('a message failed')
          }
        }
        return createSample(stack, handleBatch, 1, MESSAGES_PER_BATCH)
      },
    }
  }
}

/** Adds up the CPU time of this process and the database's sessions, and divides it by `units`. */
function createSample(stack: Stack, work: () => Promise<unknown>, repeats: number, units: number): Sample {
  return async () => {
    const readDatabaseMs = stack.watchSessions()
    const start = process.cpuUsage()
    for (let count = 0; count < repeats; count++) {
      await work()
    }

    const { user, system } = process.cpuUsage(start)
    return ((user + system) / 1000 + readDatabaseMs()) / units
  }
}
