import { randomUUID } from 'node:crypto'
import type { ExecuteStatementCommandInput } from '@aws-sdk/client-rds-data'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase } from '../../../src/db/data-api/database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { startMysql } from '../../../src/local/mysql/server.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { configure } from '../../../src/store/routing/configure.js'
import { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import { inspectSchema } from '../../../src/store/migrate/inspect.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { allFiles, readInboxMigrations, readSchemaDefinition } from '../../../src/store/schema-files.js'
import { cannotInstall } from '../../../src/store/mysql/privileges.js'
import { migrationContext } from '../../support/database/migrator-rig.js'
import { mysqlConnection } from '../../support/database/mysql-connection.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const schemas = Array.from({ length: 3 }, () => `migrated_${randomUUID().slice(0, 8)}`)
const [interruptedSchema, sharedSchema, alteredSchema] = schemas as [string, string, string]
const api = await startMysqlDataApi(schemas)
const { database: name } = api
const database = api.databaseAs()
const buildOptions = (schema: string) => ({ schema, clock: systemClock, deadline: deadlineAfter(systemClock, 110_000) })
const files = allFiles(readSchemaDefinition('mysql'))

describe('a migration', () => {
  it('completes after being interrupted repeatedly at different statements', async () => {
    // Interrupt each attempt after a different number of statements.
    for (let statements = 3; ; statements += 7) {
      let remainingStatements = statements
      const interruptedDatabase = {
        ...database,
        begin: async (...options: Parameters<typeof database.begin>) => {
          const transaction = await database.begin(...options)
          return {
            ...transaction,
            execute: (...call: Parameters<typeof transaction.execute>) =>
              remainingStatements-- > 0 ? transaction.execute(...call) : Promise.reject(new Error('killed')),
          } as typeof transaction
        },
      }
      const outcome = await migrate(interruptedDatabase, buildOptions(interruptedSchema)).catch(
        (error: unknown) => (error as Error).message,
      )
      if (outcome !== 'killed') {
        break
      }
    }
    expect(await migrate(database, buildOptions(interruptedSchema))).toMatchObject({ schemaVersion, applied: [] })

    await configure(database, interruptedSchema, { destinations: ['a'], routes: [{ eventType: '*', to: 'a' }] })
    await api.query(`INSERT INTO ${interruptedSchema}.events (event_type, payload) VALUES ('A', '{}')`)
    expect(await api.query(`SELECT destination FROM ${interruptedSchema}.queue`)).toEqual([{ destination: 'a' }])
  })

  it('applies each file only once if another migration runs concurrently', async () => {
    const reports = await Promise.all([
      migrate(database, buildOptions(sharedSchema)),
      migrate(database, buildOptions(sharedSchema)),
    ])
    expect(reports.flatMap(({ applied }) => applied).sort()).toEqual(files.map((file) => file.name).sort())
  })

  it("doesn't change the database's default collation when creating an inbox", async () => {
    const readCollation = () =>
      api.query('SELECT default_collation_name AS it FROM information_schema.schemata WHERE schema_name = ?', [name])
    const before = await readCollation()

    expect(await migrateInbox(database, buildOptions(name))).toEqual({
      schema: name,
      applied: readInboxMigrations('mysql').map((file) => file.name),
    })
    expect(await readCollation()).toEqual(before)
  })

  it('installs the outbox in under 1,000 Data API calls, with continueAfterTimeout on index builds', async () => {
    const client = createRdsDataClient(api.clientConfig)
    const send = vi.spyOn(client, 'send')
    expect(
      (await migrate(createDataApiDatabase({ client, ...api }), buildOptions(alteredSchema))).applied,
    ).toHaveLength(files.length)
    expect(send.mock.calls.length).toBeGreaterThan(files.length)
    expect(send.mock.calls.length).toBeLessThan(1000)

    const inputs = send.mock.calls.map(([{ input }]) => input as ExecuteStatementCommandInput)
    const builds = inputs.filter(({ sql }) => sql?.includes(' ADD KEY '))
    expect(new Set(builds.map(({ continueAfterTimeout }) => continueAfterTimeout))).toEqual(new Set([true]))
  })

  it('suggests working SQL if its schema check finds a table with a case-insensitive collation', async () => {
    await migrate(database, buildOptions(alteredSchema))
    await api.query(
      `ALTER TABLE ${alteredSchema}.writer_locks CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci`,
    )
    const inspect = async () => (await inspectSchema({ ...buildOptions(alteredSchema), database })).problems
    const problems = await inspect()
    expect(problems.map(({ problem }) => problem)).toEqual([
      expect.stringMatching(/^table writer_locks uses the case-insensitive collation \w+_ci/),
    ])

    await api.query(problems[0]!.cure)
    expect(await inspect()).toEqual([])
  })

  it('rejects a file that was edited after it was applied', async () => {
    await migrate(database, buildOptions(alteredSchema))
    await api.query(`UPDATE ${alteredSchema}.migrations SET checksum = 'x' WHERE version = 2`)
    await expect(migrate(database, buildOptions(alteredSchema))).rejects.toThrow('0002-queue.sql was applied')
  })
})

describe("the migration's checks of the MySQL server", async () => {
  const server = await startMysql({ settings: ['--log-bin', '--server-id=1', '--log-bin-trust-function-creators=0'] })
  afterAll(() => server.stop())
  const owner = mysqlConnection(server.url(''))

  // As on Aurora, the master user doesn't have SUPER.
  await owner.query(`CREATE USER master IDENTIFIED BY 'any'`)
  await owner.query(`GRANT CREATE, ALTER, DROP, INSERT, SELECT, UPDATE, DELETE, INDEX, TRIGGER, CREATE VIEW, CREATE ROUTINE,
    ALTER ROUTINE, EXECUTE, REFERENCES, PROCESS, CREATE ROLE ON *.* TO master WITH GRANT OPTION`)
  const master = mysqlConnection(server.url('').replace('root:', 'master:'))
  // Run without a transaction because MySQL autocommits schema changes anyway.
  const masterDatabase = {
    ...master.executor,
    begin: () => Promise.resolve({ ...master.executor, commit, rollback: commit }),
  }

  it('binlog_format = MIXED is rejected with an error that asks for ROW', async () => {
    await owner.query(`SET GLOBAL binlog_format = 'MIXED'`)
    const fresh = mysqlConnection(server.url('').replace('root:', 'master:'))

    await expect(migrate({ ...masterDatabase, ...fresh.executor }, buildOptions('outbox'))).rejects.toThrow(
      /binlog_format is MIXED while the binary log is on, and must be ROW/,
    )
    await owner.query(`SET GLOBAL binlog_format = 'ROW'`)
  })

  it('log_bin_trust_function_creators = 0 is rejected only if the migration has to create functions', async () => {
    await expect(migrate(masterDatabase, buildOptions('outbox'))).rejects.toThrow(
      /log_bin_trust_function_creators is 0 while the binary log is on, and must be 1/,
    )
    await expect(master.run(schemaSql({ schema: 'outbox', engine: 'mysql' }))).rejects.toThrow(
      'log_bin_trust_function_creators is 0',
    )
    expect(await owner.query(`SHOW DATABASES LIKE 'outbox'`)).toEqual([])

    await owner.query('SET GLOBAL log_bin_trust_function_creators = 1')
    expect(await migrate(masterDatabase, buildOptions('outbox'))).toMatchObject({ schemaVersion })

    // The setting is required only if the migration creates a function.
    await owner.query('SET GLOBAL log_bin_trust_function_creators = 0')
    expect(await migrate(masterDatabase, buildOptions('outbox'))).toMatchObject({ applied: [] })
    await owner.query('SET GLOBAL log_bin_trust_function_creators = 1')
  })

  it.each(['TRIGGER', 'GRANT OPTION', 'CREATE ROLE'])(
    'a user without the %s privilege is rejected before anything is created',
    async (privilege) => {
      await owner.query('SET GLOBAL log_bin_trust_function_creators = 1')
      await owner.query(`REVOKE ${privilege} ON *.* FROM master`)
      const { database } = migrationContext(server.url('').replace('root:', 'master:'), 'unprivileged')

      await expect(migrate(database, buildOptions('unprivileged'))).rejects.toThrow(
        new RegExp(`is missing privileges.*${privilege}`),
      )
      expect(await owner.query(`SHOW DATABASES LIKE 'unprivileged'`)).toEqual([])
      await owner.query(`GRANT ${privilege} ON *.* TO master`)
    },
  )

  it('privileges that are granted by a schema pattern are accepted', async () => {
    await owner.query(`CREATE USER tenant IDENTIFIED BY 'any'`)
    await owner.query('GRANT ALL ON `tenant\\_%`.* TO tenant WITH GRANT OPTION')
    await owner.query('GRANT CREATE ROLE ON *.* TO tenant')
    const url = server.url('').replace('root:', 'tenant:')

    expect(await cannotInstall(migrationContext(url, 'tenant_outbox'))).toBe(false)
    expect(await cannotInstall(migrationContext(url, 'tenants'))).toBe(true)
  })

  it('the error for an unsupported version states the minimum version', async () => {
    const oldServer = {
      ...masterDatabase,
      execute: async (...call: Parameters<typeof masterDatabase.execute>) => {
        const result = await masterDatabase.execute(...call)
        return { ...result, rows: result.rows.map((row) => ('version' in row ? { ...row, version: '8.0.28' } : row)) }
      },
    }
    await expect(migrate(oldServer, buildOptions('elsewhere'))).rejects.toThrow(
      /version 8.0.28, but the outbox requires 8.0.31 or later/,
    )
  })
})

const commit = () => Promise.resolve()
