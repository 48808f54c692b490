import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { createInbox } from '../../src/client/drivers/data-api.js'
import type { DataApiDatabase } from '../../src/db/data-api/database.js'
import { migrateInboxWithTakeover } from '../../src/takeover/takeover.js'
import { deliverable, format1, Format1Rig, importReleased } from './format1-rig.js'
import { CURRENT_CLI, runCliProcess } from './support/cli-process.js'
import { startPostgresRig } from './support/convergence-rig.js'
import { loadRelease } from './support/released.js'
import { testStoredData } from './support/stored-data.js'
import { startWebhookRelay } from './support/webhook-relay.js'

const convergenceRig = await startPostgresRig()
testStoredData(convergenceRig)

interface Format1Inbox {
  createInbox(options: { database: DataApiDatabase }): {
    handleOnce(id: string, effect: () => Promise<unknown>): Promise<unknown>
  }
}

// Format 1 only supports PostgreSQL, and has its own tables, functions and states.
test('an outbox of release 6b76a10 keeps and delivers its events in every state, and its inbox still deduplicates', async () => {
  const rig = await Format1Rig.withOutbox()
  const { api, database } = rig
  const effect = () => Promise.resolve()
  await rig.fillEveryState()
  // A relay dies while it holds a one-second lease.
  await rig.query(`SELECT outbox_claim(gen_random_uuid(), 'dead', 1, 900000, 20, 16, 1, '[]')`)
  await rig.query(format1.inboxSql({ schema: 'public' }))
  const oldLibrary = await importReleased<Format1Inbox>('6b76a10', 'inbox/index.js')
  await oldLibrary.createInbox({ database: rig.oldDatabase }).handleOnce('stored', effect)
  const readEvents = () => rig.query('SELECT * FROM outbox ORDER BY id')
  const events = await readEvents()
  const history = await rig.readOldHistory()

  await rig.migrate()
  await migrateInboxWithTakeover(database, rig.context())
  expect(await readEvents()).toEqual(events)
  expect(await rig.readHistory()).toEqual(history)

  const relay = await startWebhookRelay({ engine: 'postgres', api }, 'outbox', ['queue'])
  const expectDeliveries = (types: readonly string[]) =>
    expect.poll(() => relay.listDeliveries().sort()).toEqual(types.map((type) => `queue ${type}`).sort())
  await expectDeliveries(deliverable)

  for (const command of ['retry --all', 'send --type scheduled']) {
    await runCliProcess(CURRENT_CLI, { ...api, schema: 'outbox' }, [...command.split(' '), '--reason', 'upgraded'])
  }
  await expectDeliveries([
    ...deliverable,
    'failed',
    'behind-failed',
    'released',
    'backing-off',
    'behind-backing-off',
    'scheduled',
  ])

  const inbox = createInbox({ database, consumer: 'formerly-unnamed', ownsUnnamedInbox: true })
  expect(await inbox.handle({ id: 'stored' }, effect)).toMatchObject({ handled: false })
  expect(await inbox.handle({ id: 'new' }, effect)).toMatchObject({ handled: true })
})

test('0.5.0, the oldest release that the schema admits, can roll back an upgrade and still deliver', async () => {
  const release = await loadRelease('12c022e5')
  const schema = convergenceRig.newSchema()
  const { database, context, converge, write } = convergenceRig
  await release.migrate(database, context(schema))
  await converge(schema)

  expect((await release.migrate(database, context(schema))).applied).toEqual([])

  await release.configure(database, schema, { destinations: ['main'], routes: [{ eventType: '*', to: 'main' }] })
  await write(schema)
  const store = release.createOutboxStore(database, { schema })
  const [claim] = await store.claim({
    lease: { token: randomUUID(), sendBy: context(schema).deadline },
    leaseMs: 60_000,
    relay: 'old',
    limits: new Map([['main', {}]]),
    suspects: 'all',
    maxRows: 10,
    maxBytes: 1_000_000,
    waitMs: 0,
  })
  const outcomes = claim!.events.map((event) => [event, { kind: 'delivered', messageId: 'm' }] as const)
  await store.settle([{ destination: 'main', outcomes, backoff: null }])

  expect(await convergenceRig.query(`SELECT outcome FROM ${schema}.receipts`)).toEqual([{ outcome: 'delivered' }])
})
