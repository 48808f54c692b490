import { randomUUID } from 'node:crypto'
import { afterAll, expect } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { diagnoseSchema } from '../../../src/operations/diagnostics/schema.js'
import type { Check } from '../../../src/operations/format/checks.js'
import { readMeta } from '../../../src/store/meta/meta.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { inboxSql, schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { runOnDatabase } from '../commands/fake-terminal.js'
import { connect } from './adoption-rig.js'
import { startEngineDataApi } from './engine-data-api.js'
import { engine, isMysql, mysqlUrl } from './engine.js'

/** Sets up a database on the current project's engine, in which tests install outboxes and change their definitions. */
export async function startDriftRig() {
  const schemas: string[] = []
  const api = await startEngineDataApi(schemas)
  const url = (user?: string): string => {
    const result = Object.assign(new URL('pgUrl' in api ? api.pgUrl : mysqlUrl), { pathname: api.database })
    return Object.assign(result, user === undefined ? {} : { username: user, password: 'any' }).href
  }

  const admin = await connect(url())
  const database = openDatabase({ kind: 'direct', url: url() })
  afterAll(() => Promise.all([admin.end(), database.close()]))

  const context = (schema: string, connection: SqlDatabase = database) => ({
    database: connection,
    schema,
    clock: systemClock,
    deadline: deadlineAfter(systemClock, 120_000),
  })
  const cli = (schema: string, args: readonly string[], user?: string) =>
    runOnDatabase(url(user), [...args, '--schema', schema])

  return {
    api,
    admin,
    url,
    context,
    cli,
    migrate: (schema: string, connection: SqlDatabase = database) => migrate(connection, context(schema, connection)),

    /** Installs an outbox and an inbox from their printed scripts. */
    install: async ({ schema = `d_${randomUUID().slice(0, 8)}`, edit = (script: string) => script } = {}) => {
      schemas.push(schema)
      await admin.script(edit(schemaSql({ schema, engine })))
      await admin.script(edit(inboxSql({ schema, engine })))
      return schema
    },

    /** Runs only the `schema` check. */
    checkSchema: async (schema: string, connection: SqlDatabase = database) =>
      diagnoseSchema(context(schema, connection), await readMeta(connection, schema)),

    /** Runs `outbox doctor` on an outbox that has an installation name and a running relay. */
    doctor: async (schema: string, user?: string) => {
      await admin.query(`UPDATE ${schema}.meta SET installation = 'test'`)
      await createOutboxStore(database, { schema }).recordPass({ id: 'run', kind: 'relay', totals: null })

      const { code, out } = await cli(schema, ['doctor', '--json'], user)
      const { checks } = JSON.parse(out) as { checks: Check[] }
      return { code, checks: Object.fromEntries(checks.map((check) => [check.name, check])) }
    },

    /** Runs every statement and command that the advice lists, one at a time. */
    follow: async (schema: string, advice: string | undefined) => {
      const fixes = (advice ?? '')
        .split('. Warning: ')
        .flatMap((part) => /as the owner of the outbox, run (.*)/.exec(part)?.[1] ?? [])
      expect(fixes).not.toEqual([])

      const session = await connect(url())
      try {
        for (const step of fixes.join('; ').match(/(?:(\$\w*\$).*?\1|[^;])+/g) ?? []) {
          if (step.trim() === `outbox migrate --schema ${schema}`) {
            expect(await cli(schema, ['migrate'])).toMatchObject({ code: 0 })
          } else {
            await session.query(step)
          }
        }
      } finally {
        await session.end()
      }
    },

    async createUser(role: string) {
      const user = `user_${randomUUID().slice(0, 8)}`
      if (isMysql) {
        await admin.query(`CREATE USER ${user} IDENTIFIED BY 'any' DEFAULT ROLE ${role}`)
        await admin.query(`GRANT SHOW VIEW ON ${api.database}.* TO ${user}`)
      } else {
        await admin.query(`CREATE ROLE ${user} LOGIN PASSWORD 'any' IN ROLE ${role}`)
      }
      return user
    },
  }
}
