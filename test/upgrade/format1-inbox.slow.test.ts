import { expect, test } from 'vitest'
import { migrateInboxWithTakeover } from '../../src/takeover/takeover.js'
import type { DataApiDatabase } from '../../src/db/data-api/database.js'
import { createInbox } from '../../src/client/drivers/data-api.js'
import { format1, Format1Rig, format2, importReleased } from './format1-rig.js'

const oldLibrary = await importReleased<{
  createInbox(options: { database: DataApiDatabase }): {
    handleOnce(id: string, effect: () => Promise<unknown>): Promise<unknown>
  }
}>('6b76a10', 'inbox/index.js')

async function createConsumerDatabase(schema = 'public'): Promise<Format1Rig> {
  const rig = await Format1Rig.empty()
  await rig.query(`${format1.inboxSql({ schema })} INSERT INTO ${schema}.outbox_inbox VALUES ('old', '2026-01-01 UTC')`)
  return rig
}

test('legacy and current consumers never both handle an event after an inbox upgrade', async () => {
  const rig = await createConsumerDatabase()
  const user = await rig.createUser('consumer')
  await rig.query(`${format2.inboxSql({ schema: 'outbox' })} INSERT INTO outbox.inbox VALUES ('new'), ('newer');
    GRANT INSERT, SELECT ON outbox_inbox TO ${user}`)

  expect(await migrateInboxWithTakeover(rig.database, rig.context())).toMatchObject({
    takenOver: ['public.outbox_inbox'],
  })
  expect(await migrateInboxWithTakeover(rig.database, rig.context())).toMatchObject({ takenOver: [], applied: [] })

  await rig.query(`GRANT INSERT, SELECT ON outbox.inbox_events TO ${user}`)

  const { database, oldDatabase } = new Format1Rig(rig.api, user)
  const effects: string[] = []
  const handleOld = (id: string): Promise<unknown> =>
    oldLibrary.createInbox({ database: oldDatabase }).handleOnce(id, () => Promise.resolve(effects.push(id)))
  const handleNew = (id: string): Promise<unknown> =>
    createInbox({ database, consumer: 'billing', ownsUnnamedInbox: true }).handle({ id }, () =>
      Promise.resolve(effects.push(id)),
    )

  await handleNew('old')
  await handleOld('new')
  const raced = Array.from({ length: 20 }, (_, n) => `raced ${n}`)
  for (const id of raced) {
    await Promise.all([handleOld(id), handleNew(id)])
  }

  expect(effects).toEqual(raced)
  await expect(rig.query(`INSERT INTO outbox_inbox VALUES ('newer')`)).rejects.toMatchObject({ code: '23505' })
})

test.each([
  ['outbox_inbox', 'outbox.inbox'],
  ['outbox.inbox', 'outbox_inbox'],
])('after a legacy inbox upgrade, an uncommitted row in %s makes a duplicate in %s wait', async (first, second) => {
  const rig = await createConsumerDatabase()
  await migrateInboxWithTakeover(rig.database, rig.context())
  const openSession = await rig.api.db.connect()
  const waiting = `SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid'`

  for (const end of ['COMMIT', 'ROLLBACK']) {
    await openSession.query(`BEGIN; INSERT INTO ${first} VALUES ('${end}')`)
    const recorded = rig.column(`INSERT INTO ${second} VALUES ('${end}') ON CONFLICT DO NOTHING RETURNING 1`)
    await expect.poll(() => rig.column(waiting)).toEqual([1])
    await openSession.query(end)
    expect(await recorded).toEqual(end === 'COMMIT' ? [] : [1])
  }
})

test('deletes apply to both the legacy and current inbox tables until the legacy one is dropped', async () => {
  const rig = await createConsumerDatabase('stock')
  await rig.query('CREATE TABLE stock.items (sku text)')
  expect((await migrateInboxWithTakeover(rig.database, rig.context())).warnings).toEqual([
    expect.stringContaining('--schema stock'),
  ])

  await migrateInboxWithTakeover(rig.database, rig.context({ schema: 'stock' }))
  const both = 'SELECT event_id FROM stock.inbox UNION ALL SELECT event_id FROM stock.outbox_inbox'
  expect(await rig.column('SELECT handled_at FROM stock.inbox')).toEqual([new Date('2026-01-01Z')])

  await rig.query(`INSERT INTO stock.inbox VALUES ('kept', ''), ('kept', 'replay'), ('pruned', '');
    DELETE FROM stock.outbox_inbox WHERE event_id = 'old';
    DELETE FROM stock.inbox WHERE event_id = 'pruned' OR replay_id = 'replay'`)
  expect(await rig.column(both)).toEqual(['kept', 'kept'])

  for (const tables of ['stock.inbox', 'stock.outbox_inbox', 'stock.inbox, stock.outbox_inbox']) {
    await rig.query(`INSERT INTO stock.inbox VALUES ('again'); TRUNCATE ${tables}`)
    expect(await rig.column(both)).toEqual([])
  }

  await rig.query('DROP TABLE stock.outbox_inbox CASCADE')
  expect(await rig.column(`INSERT INTO stock.inbox VALUES ('alone') RETURNING event_id`)).toEqual(['alone'])
})

test('an upgrade does not link legacy and current inboxes that belong to different consumers', async () => {
  const rig = await createConsumerDatabase()
  await rig.query(`${format2.inboxSql({ schema: 'outbox' })} INSERT INTO outbox.inbox SELECT generate_series(1, 200)`)
  await rig.query('INSERT INTO outbox_inbox SELECT generate_series(1, 200)')

  expect(await migrateInboxWithTakeover(rig.database, rig.context())).toMatchObject({
    takenOver: [],
    warnings: [expect.stringContaining('linking would make each skip events')],
  })
})
