import { pathToFileURL } from 'node:url'
import { createConnection } from 'mysql2/promise'
import pg from 'pg'
import type { RunTools } from '../../scripts/support/cleanup.js'
import { startMysql } from '../../src/local/mysql/server.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import { schemaSql } from '../../src/store/migrate/schema-sql.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { mysqlRoutines } from '../../src/store/shared/generated.js'
import { mysqlCalls } from '../../test/support/database/mysql-connection.js'
import { buildRelease } from '../../test/rigs/releases/build-release.js'
import { buildSeriesSql, DESTINATION, PAYLOAD } from '../../test/support/load/workload.js'
import { latestRelease } from '../../test/upgrade/support/releases.js'

/** The release that the benchmarks use as their baseline. */
export const RELEASE = { name: 'the latest release', commit: latestRelease } as const
export const engineTitles = { postgres: 'PostgreSQL', mysql: 'MySQL' } as const

export type Schema = 'outbox' | 'released'
export type Query = <Row = Record<string, unknown>>(sql: string) => Promise<Row[]>

/** A database with the current outbox in the `outbox` schema and the baseline release's outbox in `released`. */
export interface Outboxes {
  readonly engine: EngineName
  readonly url: string
  readonly query: Query
  /** Opens another session. */
  readonly connect: () => Promise<Query>
  /** Writes events using plain SQL, cycling through `keys` ordering keys. */
  readonly write: (schema: Schema, count: number, keys?: number) => Promise<void>
  readonly empty: (schema: Schema) => Promise<void>
}

/** Imports a source file of the release. */
export async function importReleased<Module>(file: string): Promise<Module> {
  return (await import(pathToFileURL(`${await buildRelease(RELEASE.commit)}/${file}`).href)) as Module
}

/** Starts a server with both outboxes. */
export async function startOutboxes(engine: EngineName, tools: RunTools): Promise<Outboxes> {
  const server = engine === 'mysql' ? await startMysql() : await startPostgres()
  tools.atEnd(() => server.stop())

  const url = server.url(engine === 'mysql' ? '' : 'postgres')
  await install(engine, url, 'outbox')
  await install(engine, url, 'released')
  return openOutboxes(engine, engine === 'mysql' ? server.url('outbox') : url, tools)
}

/** Installs an outbox that routes all events to one destination. */
export async function install(engine: EngineName, url: string, schema: Schema): Promise<void> {
  const current = { schemaSql, mysqlRoutines }
  const source =
    schema === 'outbox'
      ? current
      : {
          ...(await importReleased<Pick<typeof current, 'schemaSql'>>('src/store/migrate/schema-sql.ts')),
          ...(await importReleased<Pick<typeof current, 'mysqlRoutines'>>('src/store/shared/generated.ts')),
        }
  const script = source.schemaSql({ schema, engine })

  const routes = JSON.stringify([{ eventType: '%', to: [DESTINATION], skips: false }])
  const name = engine === 'mysql' ? source.mysqlRoutines.configure : 'configure'
  const configure = `${schema}.${name}('[{"name": "${DESTINATION}"}]', '${routes}')`

  if (engine === 'mysql') {
    const connection = await createConnection(url)
    await mysqlCalls(connection).run(script)
    await connection.query(`CALL ${configure}`)
    await connection.end()
  } else {
    const client = await connectPostgres(url)
    await client.query(script)
    await client.query(`SELECT ${configure}`)
    await client.end()
  }
}

export async function openOutboxes(engine: EngineName, url: string, tools: RunTools): Promise<Outboxes> {
  const connect = async (): Promise<Query> => {
    if (engine === 'mysql') {
      const connection = await createConnection(url)
      tools.atEnd(() => connection.end())
      return async <Row>(sql: string) => (await connection.query(sql))[0] as Row[]
    }

    const client = await connectPostgres(url)
    tools.atEnd(() => client.end())
    return async <Row>(sql: string) => (await client.query(sql)).rows as Row[]
  }

  const query = await connect()
  return {
    engine,
    url,
    query,
    connect,
    async write(schema, count, keys = 0) {
      for (let done = 0; done < count; done += 10_000) {
        const key = keys === 0 ? 'NULL' : `CONCAT('key-', (n + ${done}) % ${keys})`
        await query(`INSERT INTO ${schema}.events (event_type, ordering_key, payload)
          SELECT 'OrderCreated', ${key}, '${JSON.stringify(PAYLOAD)}'
          FROM ${buildSeriesSql(engine, Math.min(10_000, count - done))}`)
      }
    },
    async empty(schema) {
      for (const table of ['events', 'queue', 'receipts', 'leases']) {
        await query(`TRUNCATE ${schema}.${table}`)
      }
    },
  }
}

/** Lets events be stored without being queued, which is much faster. Returns the statements that undo this. */
export async function removeTriggers(engine: EngineName, query: Query): Promise<readonly string[]> {
  if (engine === 'postgres') {
    await query('ALTER TABLE outbox.events DISABLE TRIGGER enqueue')
    return ['ALTER TABLE outbox.events ENABLE ALWAYS TRIGGER enqueue']
  }

  const statements: string[] = []
  for (const { Trigger: name } of await query<{ Trigger: string }>("SHOW TRIGGERS FROM outbox LIKE 'events'")) {
    const [row] = await query<{ 'SQL Original Statement': string }>(`SHOW CREATE TRIGGER outbox.${name}`)
    statements.push(row?.['SQL Original Statement'] ?? '')
    await query(`DROP TRIGGER outbox.${name}`)
  }
  return statements
}

export async function connectPostgres(url: string): Promise<pg.Client> {
  const client = new pg.Client(url)
  // The server may stop first.
  client.on('error', () => undefined)
  await client.connect()
  return client
}
