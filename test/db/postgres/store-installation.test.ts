import { describe, expect, test } from 'vitest'
import { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import { delivered, migratorRig, schemaFiles } from '../../support/database/migrator-rig.js'

const { api, database, databaseAs, emptySchema, installed, within, deliverOne } = await migratorRig()

describe('the installation that owns an outbox', () => {
  test('is the only installation that can migrate it', async () => {
    const schema = await installed()
    expect(await migrate(database, within(schema))).toMatchObject({ installation: null })
    expect(await migrate(database, within(schema, { installation: 'orders' }))).toMatchObject({
      installation: 'orders',
    })

    await api.db.query(`UPDATE ${schema}.migrations SET checksum = 'older' WHERE name = 'functions/put_off.sql'`)
    await expect(migrate(database, within(schema, { installation: 'billing' }))).rejects.toThrow(
      `the outbox in schema "${schema}" is served by installation "orders", so "billing" must not deliver from it`,
    )
    expect(await migrate(database, within(schema, { installation: 'orders' }))).toMatchObject({
      applied: ['functions/put_off.sql'],
    })
  })

  test('is offered for sharing before a takeover is suggested', async () => {
    const schema = await installed()
    await migrate(database, within(schema, { installation: 'orders' }))

    const migration = migrate(database, within(schema, { installation: 'billing' }))

    await expect(migration).rejects.toThrow(/pending events\. To share the outbox with "orders", .+ set takeOverFrom/)
  })

  test('changes only if takeOverFrom names the current owner', async () => {
    const schema = await installed()
    const migrateAs = (installation: string, takeOverFrom?: string) =>
      migrate(database, within(schema, { installation, takeOverFrom }))
    await migrateAs('orders')

    await expect(migrateAs('billing', 'shop')).rejects.toThrow(
      `the outbox in schema "${schema}" is served by installation "orders", so "billing" must not deliver from it ` +
        '(takeOverFrom is "shop"). It has 0 pending events.',
    )
    expect(await migrateAs('billing', 'orders')).toMatchObject({ installation: 'billing' })
    expect(await migrateAs('billing', 'orders')).toMatchObject({ installation: 'billing', applied: [] })
    await expect(migrateAs('orders')).rejects.toThrow(
      /is served by installation "billing", so "orders" must not deliver/,
    )
    expect(await migrateAs('orders', 'billing')).toMatchObject({ installation: 'orders' })
  })

  test('is changed by only one of two concurrent migrations with takeOverFrom', async () => {
    const schema = await installed()
    await migrate(database, within(schema, { installation: 'orders' }))
    const results = await Promise.allSettled(
      ['billing', 'shop'].map((installation) =>
        migrate(database, within(schema, { installation, takeOverFrom: 'orders' })),
      ),
    )

    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
  })

  test('can be recorded and changed even if a newer release migrated the schema', async () => {
    const schema = await installed()
    await api.db.query(`INSERT INTO ${schema}.migrations (name, version, checksum) VALUES ('0099-later.sql', 99, 'x')`)
    await api.db.query(`UPDATE ${schema}.meta SET schema_version = 99`)
    expect(await migrate(database, within(schema, { installation: 'orders' }))).toMatchObject({
      installation: 'orders',
    })

    const options = within(schema, { installation: 'billing', takeOverFrom: 'orders' })
    expect(await migrate(database, options)).toMatchObject({ installation: 'billing', schemaVersion: 99 })
  })

  test('is recorded by only one of two concurrent first migrations', async () => {
    const schema = emptySchema()
    const results = await Promise.allSettled(
      ['stock', 'returns'].map((installation) => migrate(database, within(schema, { installation }))),
    )
    expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected'])
  })
})

describe('the migrating user', () => {
  let userCount = 0
  const createUser = async (attributes = '') => {
    const user = `migrator_${++userCount}`
    await api.db.query(`CREATE ROLE ${user} LOGIN ${attributes}`)
    return { user, as: databaseAs(api.secretFor(user)) }
  }

  test('only needs to own the schema if the outbox roles already exist', async () => {
    const { user, as } = await createUser()
    const schema = emptySchema()
    await api.db.query(`CREATE SCHEMA ${schema} AUTHORIZATION ${user}`)

    expect((await migrate(as, within(schema))).applied.toSorted()).toEqual(schemaFiles)
    expect(await deliverOne(schema)).toEqual(delivered)
  })

  test("gets a permission error if it can't create or use the schema", async () => {
    const { as } = await createUser()
    const schema = emptySchema()
    await expect(migrate(as, within(schema))).rejects.toThrow(
      /^migrations: could not be applied .*permission denied for database/,
    )

    await api.db.query(`CREATE SCHEMA ${schema}`)
    await expect(migrate(as, within(schema))).rejects.toThrow(
      /^migrations: could not be applied: permission denied for schema/,
    )
    await expect(migrateInbox(as, within(schema))).rejects.toThrow(/^inbox\.sql: .*schema "s\d+"/)
  })
})
