import { expect, test } from 'vitest'
import { withEmptySearchPath } from '../../src/db/shared/empty-search-path.js'
import { migrateInboxWithTakeover } from '../../src/takeover/takeover.js'
import { findFormat1 } from '../../src/takeover/find.js'
import { deliverable, format1, Format1Rig, format2 } from './format1-rig.js'

test('a legacy outbox in its own schema is upgraded in place, ignoring public.outbox', async () => {
  const rig = await Format1Rig.withOutbox('outbox')
  await rig.query(format1.schemaSql({ schema: 'public' }))
  await rig.write('before', 'k', 'outbox.outbox')
  await rig.write('of public')

  await expect(rig.migrate({}, { installation: 'billing' })).rejects.toThrow(
    'set takeOverFrom (--take-over-from) to "orders"',
  )

  expect(await rig.migrate()).toMatchObject({
    takenOver: ['outbox.outbox'],
    warnings: [expect.stringContaining('public.outbox'), expect.stringContaining('source')],
  })
  expect(await rig.migrate()).toMatchObject({ takenOver: [] })

  await rig.write('after', 'k', 'outbox.outbox')
  expect(await rig.deliver()).toEqual(['before', 'after'])
})

test("the takeover keeps the user's options on the legacy status view", async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.query('ALTER VIEW outbox_status SET (security_barrier = true)')

  await rig.migrate()

  const options = await rig.column(`SELECT reloptions FROM pg_class WHERE relname = 'outbox_status'`)
  expect(options).toEqual([['security_barrier=true']])
})

test("a legacy outbox that shares a schema with a service's tables must move to a new schema", async () => {
  const rig = await Format1Rig.withOutbox('shop')
  await rig.query('CREATE TABLE shop.orders (id integer); CREATE TABLE shop.events (title text)')
  await rig.write('before', 'k', 'shop.outbox')

  await expect(rig.migrate({ schema: 'shop' })).rejects.toThrow('set schema to a new name')
  expect(await rig.migrate({ schema: 'shop_outbox' })).toMatchObject({ takenOver: ['shop.outbox'] })

  await rig.write('after', 'k', 'shop.outbox')
  expect(await rig.deliver('shop_outbox')).toEqual(['before', 'after'])
})

test("another installation's legacy outbox is upgraded only with takeOverFrom", async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.installBeside()
  const leftAlone = {
    takenOver: [],
    warnings: [expect.stringContaining('public.outbox uses the legacy schema (format 1)')],
  }

  expect(await rig.migrate({}, { installation: 'billing', undecidedBuses: ['bus'] })).toMatchObject(leftAlone)
  expect(await rig.migrate({}, { installation: undefined })).toMatchObject(leftAlone)
  expect(await rig.migrate({}, { installation: 'billing', takeOverFrom: 'orders' })).toMatchObject({
    takenOver: ['public.outbox'],
    installation: 'billing',
  })
})

test('upgrading a legacy outbox under another installation name fails without creating a second outbox', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.write('waiting')

  await expect(rig.migrate({}, { installation: 'orders_outbox' })).rejects.toThrow('set installation to "orders"')
  expect(await rig.column(`SELECT to_regnamespace('outbox')`)).toEqual([null])
  expect((await rig.oldClaim()).ids).toHaveLength(1)
})

test('unrelated tables named outbox and outbox_inbox are not mistaken for legacy tables', async () => {
  const rig = await Format1Rig.empty()
  await rig.query(`CREATE TABLE outbox (id uuid, event_type text, ordering_key text, payload text);
    CREATE TABLE outbox_inbox (event_id text, handled_at timestamptz, consumer text, PRIMARY KEY (event_id, consumer))`)
  await rig.write('foreign')
  await rig.installBeside()

  expect(await findFormat1(rig.database)).toEqual([])
  expect(await rig.migrate({}, { undecidedBuses: ['bus'] })).toMatchObject({ takenOver: [], warnings: [] })
  expect(await migrateInboxWithTakeover(rig.database, rig.context())).toMatchObject({ takenOver: [], warnings: [] })
  expect(await rig.column('SELECT tableoid::regclass::text FROM outbox')).toEqual(['outbox'])
})

test("a migration does not read another user's legacy outbox, which could run that user's functions", async () => {
  const rig = await Format1Rig.withOutbox()
  const master = await rig.createUser('master')
  await rig.query(`ALTER ROLE ${master} CREATEROLE; ALTER DATABASE ${rig.api.database} OWNER TO ${master};
    GRANT SELECT ON outbox_meta TO ${master}`)
  const migrate = (installation: string, takeOverFrom?: string) =>
    new Format1Rig(rig.api, master).migrate({ schema: 'billing' }, { installation, takeOverFrom })

  await expect(migrate('orders')).rejects.toThrow('migrate as that user')
  await migrate('billing')
  await expect(migrate('billing', 'orders')).rejects.toThrow('migrate as that user')

  await rig.query(`CREATE FUNCTION marker() RETURNS text LANGUAGE plpgsql AS $$ BEGIN RAISE 'called by %', current_user; END $$;
    DROP TABLE outbox_meta CASCADE;
    CREATE VIEW outbox_meta AS SELECT marker() AS installation;
    GRANT SELECT ON outbox_meta TO ${master}`)
  expect(await migrate('billing')).toMatchObject({
    takenOver: [],
    warnings: [expect.stringContaining('migrate as its owner')],
  })
})

test('a legacy outbox upgraded without routes delivers in order once routes are configured', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.fillEveryState()
  await rig.query(`UPDATE outbox_delivery SET starts = 1 WHERE ordering_key = 'b' AND lane = 0`)

  expect(await rig.migrate({}, { routing: undefined, installation: undefined })).toMatchObject({
    installation: 'orders',
  })
  await rig.migrate()

  expect(await rig.deliver()).toEqual(deliverable)
})

test('the first deployment after a CLI upgrade of a legacy outbox fails if a bus omits create.naming', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.write('waiting')
  await rig.migrate({}, { routing: undefined, installation: undefined })

  await expect(rig.migrate({}, { undecidedBuses: ['bus'] })).rejects.toThrow(
    'destinations.bus.create.naming is missing',
  )

  await rig.migrate()
  expect(await rig.migrate({}, { undecidedBuses: ['added-later'] })).toMatchObject({ takenOver: [] })
})

test('a legacy outbox keeps working if missing settings or custom SQL objects block its upgrade', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.write('waiting')

  await expect(rig.migrate({}, { undecidedBuses: ['bus'] })).rejects.toThrow(
    'destinations.bus.create.naming is missing',
  )
  expect(await rig.column(`SELECT to_regnamespace('outbox')`)).toEqual([null])

  await rig.installBeside()
  await rig.query(`CREATE MATERIALIZED VIEW report AS SELECT * FROM outbox_receipt;
    CREATE VIEW actions AS SELECT * FROM outbox_audit;
    CREATE PUBLICATION warehouse FOR TABLE outbox;
    ALTER TABLE outbox ENABLE ROW LEVEL SECURITY, ADD tenant text NOT NULL DEFAULT '';
    ALTER TABLE outbox ALTER tenant DROP DEFAULT;
    ALTER TABLE outbox.events ADD region text;
    CREATE INDEX by_time ON outbox.events (created_at);
    CREATE TABLE notes (event_id uuid REFERENCES outbox.events)`)

  const migration = rig.migrate()

  for (const name of [
    'view report',
    'view actions depends on table outbox_audit, which stops receiving rows',
    'publication warehouse',
    'row-level',
    'column tenant',
    'column region',
    'by_time',
    'table notes',
  ]) {
    await expect(migration).rejects.toThrow(name)
  }
  expect(await findFormat1(rig.database)).toMatchObject([{ state: 'untouched' }])
  expect((await rig.oldClaim()).ids).toHaveLength(1)
})

test('upgrading a legacy outbox merges its events with those of an active 0.1.0 outbox', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.fillEveryState()
  await rig.installBeside(format2.schemaSql({ schema: 'outbox' }))
  await rig.query(`INSERT INTO outbox (event_type, payload, idempotency_key) VALUES ('old-twin', '{}', 'same');
    INSERT INTO outbox.events (event_type, payload, idempotency_key) VALUES ('new-twin', '{}', 'same');
    INSERT INTO outbox.events (event_type, payload) VALUES ('new-discarded', '{}'), ('new-expired', '{}');
    SELECT outbox.act('discard', '{"eventType": "new-discarded"}', 1, 'eve', 'new', gen_random_uuid());
    SELECT outbox.act('discard', '{"eventType": "new-expired"}', 1, 'eve', 'new', gen_random_uuid());
    INSERT INTO outbox.events SELECT * FROM outbox WHERE event_type = 'behind-scheduled';
    INSERT INTO outbox.events (id, event_type, payload) SELECT id, 'clash', '{}' FROM outbox WHERE event_type = 'held';
    UPDATE outbox.receipts SET at = at - interval '9 days' WHERE event_type = 'new-expired';
    UPDATE outbox_receipt SET delivered_at = delivered_at - interval '9 days' WHERE NOT discarded;
    CREATE VIEW report WITH (security_barrier) AS SELECT event_type FROM outbox.events`)

  await expect(rig.migrate()).rejects.toThrow('hold different events with the id')
  await rig.query(
    `DELETE FROM outbox.events WHERE event_type = 'clash'; DELETE FROM outbox.queue WHERE event_type = 'clash'`,
  )

  const concurrentEvents: string[] = []
  const delivered: unknown[] = []
  const database = rig.aroundCommits(async (commit, step) => {
    await commit()
    concurrentEvents.push(`new-${concurrentEvents.length}-${step}`)
    await rig.write(concurrentEvents.at(-1)!, 'z', 'outbox.events')
    if (step === 'stop-relays') {
      await rig.query('SELECT outbox.cleanup_batch(7 * 86400, 100, NULL)')
    }
    if (step === 'switch') {
      delivered.push(...(await rig.deliver()))
    }
  })
  await rig.migrate({ database })

  delivered.push(...(await rig.deliver()))
  expect(delivered.map(String).sort()).toEqual([...deliverable, ...concurrentEvents, 'old-twin', 'new-twin'].sort())
  expect(await rig.column(`SELECT event_type FROM outbox_status WHERE status = 'unknown'`)).toEqual([])
  expect(await rig.column(`SELECT event_type FROM outbox WHERE idempotency_key = 'same'`)).toEqual(['old-twin'])
  expect(await rig.column(`SELECT * FROM report WHERE event_type ~ 'discarded|expired' ORDER BY 1`)).toEqual([
    'discarded',
    'new-discarded',
  ])
  expect(await rig.column(`SELECT reloptions FROM pg_class WHERE relname = 'report'`)).toEqual([
    ['security_barrier=true'],
  ])
  expect(await rig.column('SELECT actor FROM outbox.audit ORDER BY at')).toEqual(['ann', 'ann', 'bob', 'eve', 'eve'])
})

test('upgrading a legacy outbox as a non-superuser preserves grants and dependent objects', async () => {
  const rig = await Format1Rig.empty()
  const [master, member, direct, analyst] = await Promise.all(
    ['master', 'member', 'direct', 'analyst'].map((name) => rig.createUser(name)),
  )
  await rig.query(`ALTER ROLE ${master} CREATEROLE; ALTER DATABASE ${rig.api.database} OWNER TO ${master};
    ALTER ROLE ${master} SET default_transaction_isolation = 'serializable'`)
  const run = async (user: string | undefined, sql: string): Promise<unknown[]> =>
    (await (await rig.api.db.connect(user)).query<object>(sql)).rows

  await run(master, format1.schemaSql({ schema: 'public' }) + format1.inboxSql({ schema: 'public' }))
  await run(
    master,
    `GRANT INSERT (event_type, payload), SELECT (id) ON outbox TO ${direct};
    GRANT SELECT ON outbox_status TO ${analyst};
    ALTER TABLE outbox ADD tenant text;
    CREATE FUNCTION set_tenant() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.tenant := 'acme'; RETURN NEW; END $$;
    CREATE TRIGGER set_tenant BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION set_tenant();
    CREATE TABLE notes (event_id uuid REFERENCES outbox);
    CREATE VIEW report AS SELECT tenant, status, s.destination FROM outbox JOIN outbox_status s USING (id);
    ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO ${analyst}`,
  )
  await rig.query(`GRANT outbox_writer TO ${member}`)
  const asMaster = new Format1Rig(rig.api, master)

  expect(await asMaster.migrate({ database: withEmptySearchPath(asMaster.database) })).toMatchObject({
    takenOver: ['public.outbox', 'public.outbox_inbox'],
    problems: undefined,
  })

  const insertInto = (table: string): string =>
    `INSERT INTO ${table} (event_type, payload) VALUES ('A', '{}') RETURNING id`
  for (const user of [member, direct]) {
    for (const table of ['outbox', 'outbox.events']) {
      await run(user, insertInto(table))
    }
  }
  for (const user of [member, direct, analyst]) {
    await expect(run(user, 'SELECT payload FROM outbox')).rejects.toThrow('permission denied')
  }

  expect(await rig.deliver()).toHaveLength(4)
  expect(await run(analyst, 'SELECT * FROM outbox_status')).toHaveLength(4)
  expect(await rig.query('SELECT DISTINCT * FROM report')).toEqual([
    { tenant: 'acme', status: 'published', destination: 'queue' },
  ])
  await expect(rig.query('INSERT INTO notes VALUES (gen_random_uuid())')).rejects.toThrow('foreign key')

  await rig.query('REVOKE ALL ON outbox FROM outbox_writer')
  await asMaster.migrate()
  expect(await run(member, insertInto('outbox'))).toHaveLength(1)

  await rig.query('UPDATE outbox.meta SET shared_roles = false')
  await asMaster.migrate()
  await expect(run(member, insertInto('outbox'))).rejects.toThrow('permission denied')
  await rig.query(`GRANT "outbox_writer.${rig.api.database}.outbox" TO ${member}`)
  expect(await run(member, insertInto('outbox'))).toHaveLength(1)
})
