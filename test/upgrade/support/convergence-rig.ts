import { randomUUID } from 'node:crypto'
import { afterAll, expect, inject } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase } from '../../../src/db/data-api/database.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { diagnoseSchema } from '../../../src/operations/diagnostics/schema.js'
import { readMeta } from '../../../src/store/meta/meta.js'
import { inspectDefinitions } from '../../../src/store/migrate/inspect.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { splitStatements } from '../../../src/store/postgres/split-statements.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { startTestDataApi, type ServedDataApi } from '../../support/database/data-api.js'
import { installOnMysql, mysqlCalls } from '../../support/database/mysql-connection.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'
import { runCliProcess } from './cli-process.js'

/** A database for one test file, in which each test installs its own outbox. */
export type ConvergenceRig = ReturnType<typeof createRig>

export async function startPostgresRig() {
  const api = await startTestDataApi()
  const session = await api.db.connect()
  const runScript = async (script: string): Promise<void> => {
    for (const statement of splitStatements(script)) {
      await session.query(statement)
    }
  }
  return { ...createRig('postgres', api, runScript), api, session }
}

export async function startMysqlRig() {
  const schemas: string[] = []
  const api = await startMysqlDataApi(schemas)
  await api.query(`ALTER DATABASE ${api.database} CHARACTER SET utf8mb4`)
  const session = mysqlCalls(await api.connect({ database: api.database }))
  return { ...createRig('mysql', api, (script) => session.run(script), schemas), api, session }
}

function createRig(
  engine: EngineName,
  api: ServedDataApi,
  runScript: (sql: string) => Promise<unknown>,
  schemas: string[] = [],
) {
  const client = createRdsDataClient(api.clientConfig)
  const dataApi = createDataApiDatabase({ client, ...api })

  // A migration makes hundreds of calls, each of which costs several times as much through the Data API.
  const url = new URL(inject(engine === 'mysql' ? 'mysqlUrl' : 'postgresUrl'))
  const database = openDatabase({ kind: 'direct', url: Object.assign(url, { pathname: api.database }).href })
  afterAll(() => database.close())

  const query = async (sql: string, connection: SqlDatabase = dataApi) =>
    (await connection.execute({ sql, repeatable: false })).rows
  const context = (schema: string, connection: SqlDatabase = database) => ({
    database: connection,
    schema,
    clock: systemClock,
    deadline: deadlineAfter(systemClock, 120_000),
  })
  const newSchema = () => schemas[schemas.push(`c_${randomUUID().slice(0, 8)}`) - 1]!

  return {
    engine,
    api,
    url: url.href,
    database,
    dataApi,
    query,
    context,
    runScript,
    newSchema,
    install: async () => {
      const schema = newSchema()
      await (engine === 'mysql' ? installOnMysql(inject('mysqlUrl'), schema) : runScript(schemaSql({ schema })))
      return schema
    },
    converge: (schema: string, through: SqlDatabase = database) => migrate(through, context(schema)),
    doctor: async (schema: string, connection: SqlDatabase = dataApi) =>
      diagnoseSchema(context(schema, connection), await readMeta(connection, schema)),
    /** Unlike the outcome of `doctor`, this also covers the changes that only cause a warning. */
    expectNoDrift: async (schema: string) =>
      expect(await inspectDefinitions(context(schema))).toMatchObject({ drift: [], isComplete: true }),
    write: (schema: string, connection: SqlDatabase = dataApi) =>
      query(`INSERT INTO ${schema}.events (event_type, ordering_key, payload) VALUES ('A', 'k', '{}')`, connection),
    memberOf: async (role: string) => {
      const user = `member_${randomUUID().slice(0, 8)}`
      await query(
        engine === 'mysql'
          ? `CREATE USER ${user} IDENTIFIED BY 'any' DEFAULT ROLE '${role}'`
          : `CREATE ROLE ${user} LOGIN IN ROLE "${role}"`,
      )
      if (engine === 'mysql') {
        await query(`GRANT SHOW VIEW ON ${api.database}.* TO ${user}`)
      }
      return createDataApiDatabase({ client, ...api, secretArn: api.secretFor(user) })
    },
    /** Runs the CLI at this path through the Data API and returns its output. */
    runCli: (cli: string, schema: string, args: readonly string[]) => runCliProcess(cli, { ...api, schema }, args),
  }
}
