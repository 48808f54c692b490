// A mistyped schema would install an empty outbox, and nothing would deliver or monitor the events in the real one.
import { randomUUID } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import { runOnDatabase } from '../support/commands/fake-terminal.js'
import { connect } from '../support/database/adoption-rig.js'
import { isMysql, prepareDatabaseUrl } from '../support/database/engine.js'

const serverUrl = await prepareDatabaseUrl('second_outbox')

/** Creates a service's database. Its names are unique because MySQL schemas are server-wide. */
async function createDatabase() {
  const name = `shop_${randomUUID().slice(0, 8)}`
  const url = Object.assign(new URL(serverUrl), { pathname: `/${name}` }).href
  const server = await connect(serverUrl)
  await server.query(`CREATE DATABASE ${name}`)

  const admin = await connect(url)
  const schemas = new Set([name])
  onTestFinished(async () => {
    await admin.end()
    for (const schema of isMysql ? schemas : []) {
      await server.query(`DROP DATABASE IF EXISTS ${schema}`)
    }
    await server.end()
  })

  return {
    name,
    admin,
    schemas,
    migrate: (schema: string, ...flags: string[]) => {
      schemas.add(schema)
      return runOnDatabase(url, ['migrate', '--schema', schema, ...flags])
    },
    hasSchema: async (schema: string): Promise<boolean> => {
      return (
        (await admin.query('SELECT 1 FROM information_schema.schemata WHERE schema_name = $1', [schema])).length > 0
      )
    },
  }
}

/** Creates a database whose outbox belongs to the installation with the same name. */
async function createDatabaseWithOutbox() {
  const database = await createDatabase()
  const outbox = `${database.name}_events`
  expect(await database.migrate(outbox, '--installation', database.name)).toMatchObject({ code: 0 })
  return { ...database, outbox }
}

describe('the migration refuses to install a second outbox', () => {
  test('for the same installation, until takeOverFrom confirms it', async () => {
    const { name, outbox, migrate, hasSchema } = await createDatabaseWithOutbox()
    const second = `${name}_event`

    const { code, err } = await migrate(second, '--installation', name)
    expect(code).toBe(4)
    expect(err).toContain(`installation "${name}" already has an outbox in schema "${outbox}"`)
    expect(await hasSchema(second)).toBe(false)

    expect(await migrate(second, '--installation', name, '--take-over-from', name)).toMatchObject({ code: 0 })

    // Both outboxes can still be migrated and repaired.
    expect(await migrate(outbox, '--installation', name)).toMatchObject({ code: 0 })
    expect(await migrate(second, '--installation', name)).toMatchObject({ code: 0 })
  })

  test('in the schema "managed", unless both outboxes have different installations', async () => {
    const { name, outbox, admin, migrate, hasSchema } = await createDatabaseWithOutbox()
    const refusal = { code: 4, err: expect.stringMatching(new RegExp(`"${outbox}".*schemaManagement`, 's')) as string }

    expect(await migrate('managed')).toMatchObject(refusal)
    expect(await migrate('managed', '--installation', name)).toMatchObject(refusal)
    await admin.query(`UPDATE ${outbox}.meta SET installation = NULL`)
    expect(await migrate('managed', '--installation', `${name}_2`)).toMatchObject(refusal)
    expect(await hasSchema('managed')).toBe(false)

    await migrate(outbox, '--installation', name)
    expect(await migrate('managed', '--installation', `${name}_2`)).toMatchObject({ code: 0 })
  })
})

describe('the migration installs an outbox', () => {
  test.each([
    ['for another installation', ['--installation', `billing_${randomUUID().slice(0, 8)}`]],
    ['without an installation', []],
  ])('beside an existing one %s', async (_, flags) => {
    const { name, migrate } = await createDatabaseWithOutbox()

    expect(await migrate(`${name}_second`, ...flags)).toMatchObject({ code: 0 })
  })

  test("for the same installation name in another stage's database", async () => {
    const production = await createDatabaseWithOutbox()
    const staging = await createDatabase()

    expect(await staging.migrate(`${staging.name}_events`, '--installation', production.name)).toMatchObject({
      code: 0,
    })
  })

  test('beside an unrelated table and a view that are named "meta"', async () => {
    const { name, admin, schemas, migrate } = await createDatabase()
    for (const schema of [`${name}_table`, `${name}_view`]) {
      schemas.add(schema)
      await admin.query(`CREATE SCHEMA ${schema}`)
    }
    await admin.query(`CREATE TABLE ${name}_table.meta AS SELECT '${name}' AS installation`)
    await admin.query(`CREATE VIEW ${name}_view.meta AS SELECT '${name}' AS installation, '0.1.0' AS min_relay_version`)

    expect(await migrate(`${name}_events`, '--installation', name)).toMatchObject({ code: 0 })
  })
})
