// MySQL schemas are server-wide, so a staging service that omits `schema` would write to production's outbox.
import { randomUUID } from 'node:crypto'
import { drizzle } from 'drizzle-orm/mysql2'
import { describe, expect, inject, onTestFinished, test } from 'vitest'
import * as onDataApi from '../../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../../src/client/drivers/drizzle.js'
import { createOutbox } from '../../../src/client/drivers/mysql2.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const suffix = randomUUID().slice(0, 8)
const production = `Shop_é_${suffix}`
const billing = `billing_${suffix}`
const stagingOutbox = `staging_${suffix}`
const auditOutbox = `audit_${suffix}`
const api = await startMysqlDataApi(['outbox', production, billing, stagingOutbox, auditOutbox])
const staging = api.database

await api.query('DROP DATABASE IF EXISTS outbox')
for (const database of [production, billing]) {
  await api.query(`CREATE DATABASE ${database}`)
}
for (const [database, schema] of [
  [production, 'outbox'],
  [production, auditOutbox],
  [staging, stagingOutbox],
] as const) {
  const url = Object.assign(new URL(inject('mysqlUrl')), { pathname: `/${database}` }).href
  expect(await runOnDatabase(url, ['migrate', '--schema', schema])).toMatchObject({ code: 0 })
}

const refusal = { name: 'ConfigurationError', setting: 'schema' }

async function createUser(privilege = 'outbox_writer'): Promise<string> {
  const user = `shop_${randomUUID().slice(0, 8)}`
  await api.query(`CREATE USER ${user} IDENTIFIED BY 'any'`)
  onTestFinished(async () => {
    await api.query(`DROP USER ${user}`)
  })

  for (const grant of [privilege, ...[production, billing, staging].map((name) => `ALL ON ${name}.*`)]) {
    await api.query(`GRANT ${grant} TO ${user}`)
  }
  await api.query(`SET DEFAULT ROLE ALL TO ${user}`)
  return user
}

async function begin(database: string | undefined, privilege?: string) {
  const connection = await api.connect({
    user: await createUser(privilege),
    ...(database !== undefined && { database }),
  })
  onTestFinished(() => connection.destroy())
  await connection.beginTransaction()
  return connection
}

const createEvent = () => ({ eventType: randomUUID(), payload: {} })

async function countStored({ eventType }: { readonly eventType: string }, schema = 'outbox'): Promise<number> {
  return (await api.query(`SELECT id FROM ${schema}.events WHERE event_type = ?`, [eventType])).length
}

describe("a default writer refuses another database's outbox if its database has its own", () => {
  test.each([
    ['one event', 1, 'DO 0'],
    ['multiple events', 2, 'DO 0'],
    ['one event without a strict SQL mode', 1, "SET sql_mode = ''"],
    ['one event over a latin1 connection', 1, 'SET NAMES latin1'],
  ])('when it writes %s', async (_, count, setUp) => {
    const connection = await begin(staging)
    await connection.query(setUp)
    const event = createEvent()

    const writing = createOutbox().write(connection, Array<typeof event>(count).fill(event))

    await expect(writing).rejects.toMatchObject(refusal)
    await expect(connection.commit()).rejects.toThrow(/write|commit/i)
    expect(await countStored(event)).toBe(0)
  })

  test('again after a refusal', async () => {
    const outbox = createOutbox()

    await expect(outbox.write(await begin(staging), [createEvent()])).rejects.toMatchObject(refusal)
    await expect(outbox.write(await begin(staging), [createEvent()])).rejects.toMatchObject(refusal)
  })

  test('through the Data API', async () => {
    const database = api.databaseAs(await createUser())

    const transaction = database.transaction((tx) => onDataApi.createOutbox().write(tx, [createEvent()]))

    await expect(transaction).rejects.toMatchObject(refusal)
  })

  test('through a wrapper', async () => {
    const connection = await begin(staging)
    const query = (sql: string, values: unknown[]) => connection.query(sql, values)

    await expect(onSql.createOutbox().write({ query }, [createEvent()])).rejects.toMatchObject(refusal)
  })

  test('through a library that wraps errors', async () => {
    const connection = await begin(staging)
    await connection.rollback()

    const transaction = drizzle(connection).transaction((tx) => onDrizzle.createOutbox().write(tx, [createEvent()]))

    await expect(transaction).rejects.toMatchObject(refusal)
  })
})

test.each([
  { writer: "a default writer in the outbox's database, which also has a second outbox", database: production },
  { writer: 'a default writer in a database without an outbox', database: billing },
  { writer: 'a default writer without a database', database: undefined },
  { writer: 'a default writer that only has INSERT', database: production, privilege: 'INSERT ON outbox.events' },
  { writer: 'a writer that names the default schema', database: staging, schema: 'outbox' },
  { writer: "a writer that names its database's schema", database: staging, schema: stagingOutbox },
])('$writer stores its event', async ({ database, privilege, schema }) => {
  const connection = await begin(database, privilege)
  const event = createEvent()

  await createOutbox({ schema }).write(connection, [event])
  await connection.commit()

  expect(await countStored(event, schema)).toBe(1)
})

test('a default writer skips the check after its first successful write', async () => {
  const outbox = createOutbox()
  await outbox.write(await begin(production), [createEvent()])

  expect(await outbox.write(await begin(staging), [createEvent()])).toHaveLength(1)
})
