import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import { configure } from '../../../src/store/routing/configure.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import type { NewEventRow } from '../../../src/store/shared/writing-port.js'
import { writingOn } from '../../../src/store/writing.js'
import { describeInstalledStore, describeOutboxStore, newEvent } from '../contracts/store-contract.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'
import { cleanUpOnce } from '../../support/database/queue-rig.js'

const schema = `billing_${randomUUID().slice(0, 8)}`
const api = await startMysqlDataApi([schema])
const database = api.databaseAs()
await migrate(database, { schema, clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) })
const deploy = () =>
  configure(database, schema, { destinations: ['queue', 'bus'], routes: [{ eventType: '*', to: 'queue' }] })

// Each component connects through the Data API as a least-privilege user, as it does on AWS.
const connectWithRoles = async (roles: string) => {
  const user = `login_${randomUUID().slice(0, 8)}`
  await api.query(`CREATE USER ${user} IDENTIFIED BY 'any' DEFAULT ROLE ${roles}`)
  await api.query(`GRANT SELECT ON ${api.database}.* TO ${user}`)
  return api.databaseAs(user)
}
const relay = await connectWithRoles('outbox_relay, outbox_cleanup, outbox_monitor')
const writer = await connectWithRoles('outbox_writer')
const store = createOutboxStore(relay, { schema })

const write = async (events: readonly NewEventRow[]) => {
  await writingOn.mysql.insertEvents(async (statement) => (await writer.execute(statement)).rows, events, schema)
}
const empty = async () => {
  for (const table of ['events', 'queue', 'receipts', 'leases']) {
    await api.query(`TRUNCATE ${schema}.${table}`)
  }
  await api.query(`DELETE FROM ${schema}.destinations WHERE name <> ''`)
  await deploy()
}
const letTimePass = async () => {
  await api.query(`UPDATE ${schema}.leases SET until = taken_at`)
  await api.query(`CALL ${schema}.${mysqlRoutines.expire_leases}('["queue", "bus"]')`)
  await api.query(`UPDATE ${schema}.destinations SET paused_until = '1970-01-01'`)
  await api.query(`UPDATE ${schema}.queue SET next_at = UTC_TIMESTAMP(3) WHERE next_at IS NOT NULL`)
}

describeOutboxStore('MySQL through the Data API', {
  store,
  write,
  empty,
  letTimePass,
})

describeInstalledStore({
  schema,
  minRelayVersion: '0.6.0',
  users: { master: database, relay, writer },
  // MySQL denies access to a missing schema unless the user has global privileges.
  missingSchemaUser: database,
  write,
  empty,
})

test('a user with only outbox_cleanup can delete unused writer_locks rows', async () => {
  await empty()
  await write([{ ...newEvent(), orderingKey: 'k', idempotencyKey: 'i' }])
  await api.query(`DELETE FROM ${schema}.events`)
  await cleanUpOnce(createOutboxStore(await connectWithRoles('outbox_cleanup'), { schema }), 60, 1000)

  expect(await api.query(`SELECT lock_key FROM ${schema}.writer_locks`)).toEqual([])
})

test('the error for an overlong route pattern identifies the route', async () => {
  const routes = [{ eventType: '_'.repeat(128), to: 'queue' }]
  await expect(configure(database, schema, { destinations: ['queue'], routes })).rejects.toThrow(
    /^routes\[0\].eventType .* its length is 256$/,
  )
})
