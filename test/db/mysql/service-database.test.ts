import { randomUUID } from 'node:crypto'
import { afterAll, expect, inject, it, onTestFinished } from 'vitest'
import { openOutbox } from '../../../src/runtime/outbox.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { install, migrationContext } from '../../support/database/migrator-rig.js'
import { mysqlConnection } from '../../support/database/mysql-connection.js'
import { released } from '../../upgrade/support/released.js'

const server = mysqlConnection(inject('mysqlUrl'))
const names: string[] = []
const newName = (prefix: string) => names[names.push(`${prefix}_${randomUUID().slice(0, 8)}`) - 1]!
const [shop, staging] = [newName('shop'), newName('staging')]
for (const name of names) {
  await server.query(`CREATE DATABASE ${name}`)
}
afterAll(async () => {
  for (const name of names) {
    await server.query(`DROP DATABASE IF EXISTS ${name}`)
  }
})

const buildUrl = (database: string) => Object.assign(new URL(inject('mysqlUrl')), { pathname: `/${database}` }).href
const migrateFromDatabase = (database: string, schema: string, destination = 'live') =>
  install(migrationContext(buildUrl(database), schema), {
    [destination]: { type: 'webhook', url: 'https://127.0.0.1/' },
  })

/** Runs the startup check shared by the relay, cleanup and monitor twice and returns its logs. */
async function startRelay(database: string, schema: string): Promise<readonly unknown[]> {
  const logged: unknown[] = []
  const telemetry = { log: (...line: unknown[]) => void logged.push(line) }
  const outbox = openOutbox({ kind: 'direct', url: buildUrl(database) }, { schema, installation: 'shop' }, telemetry)
  onTestFinished(() => outbox.database.close())
  for (let run = 0; run < 2; run++) {
    await outbox.requireSchema({ remainingMs: () => 60_000 })
  }
  return logged
}

it.each(['migrator', 'script'])(
  "a new outbox installed by the %s rejects a migration or relay that connects to another service's database",
  async (installer) => {
    const schema = newName('outbox')
    if (installer === 'script') {
      await server.run(schemaSql({ schema, engine: 'mysql' }))
    }
    expect((await migrateFromDatabase(shop, schema)).warnings).toEqual([])

    const expectedMessage = `belongs to the database "${shop}", but this connection uses "${staging}"`
    await expect(migrateFromDatabase(staging, schema, 'staged')).rejects.toThrow(expectedMessage)
    await expect(startRelay(staging, schema)).rejects.toThrow(expectedMessage)
    expect(await server.query(`SELECT destination FROM ${schema}.routes`)).toEqual([{ destination: 'live' }])
    for (const accepted of [shop, schema, 'mysql', '']) {
      expect(await startRelay(accepted, schema)).toEqual([])
    }

    const message = await startRelay(staging, schema).then(String, String)
    await server.query(message.replace(/.*renamed, run /, ''))
    expect(await startRelay(staging, schema)).toEqual([])
  },
)

it("an outbox installed by an earlier release warns instead of failing if another service's database uses it", async () => {
  const schema = newName('outbox')
  await server.run(released.schemaSql({ schema, engine: 'mysql' }))
  await migrateFromDatabase(shop, schema)
  const problem = expect.stringContaining(`belongs to the database "${shop}"`) as string

  expect((await migrateFromDatabase(staging, schema)).warnings).toEqual([problem])
  expect(await startRelay(staging, schema)).toEqual([['connection-doubtful', { problem }]])
})
