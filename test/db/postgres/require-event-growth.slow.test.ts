// The trigger in docs/guide/require-an-event.md runs in the service's commits, so a large outbox must not slow it down.
import { expect, test } from 'vitest'
import { freshDatabase } from '../../support/database/postgres.js'
import { createShop, REQUIRE_EVENT_SQL, runMigration } from '../../support/database/require-event.js'

const EVENT_COUNT = 1_000_000
// A lookup reads one path through an index and the event's page. Scanning any index would read thousands of pages.
const MAX_PAGES = 20
const MAX_ROWS = 5
// PostgreSQL caches a generic plan after five executions.
const WARM_UP_COMMITS = 10

/** Includes index entries. The counters can also include earlier transactions, so callers take a difference. */
const READS_SQL = `
  SELECT sum(pg_stat_get_xact_blocks_fetched(oid))::int AS pages,
         sum(pg_stat_get_xact_tuples_returned(oid))::int AS rows
  FROM pg_class
  WHERE oid = 'outbox.events'::regclass
     OR oid IN (SELECT indexrelid FROM pg_index WHERE indrelid = 'outbox.events'::regclass)`

const outboxes = [
  { state: 'new', sql: 'SELECT', database: await freshDatabase('require_new') },
  { state: 'empty and analyzed', sql: 'VACUUM ANALYZE outbox.events', database: await freshDatabase('require_empty') },
  {
    state: 'small and had one aggregate',
    sql: `INSERT INTO outbox.events (event_type, aggregate_id, payload) SELECT 't', 'busy', '{}' FROM generate_series(1, 50);
          ANALYZE outbox.events`,
    database: await freshDatabase('require_small'),
  },
]

test.each(outboxes)(
  'the trigger reads a few rows among a million events if it was planned while the outbox was $state',
  async ({ sql, database }) => {
    const users = await createShop(database)
    await runMigration(await database.connect(users.owner), REQUIRE_EVENT_SQL)
    // New statistics would replace the plan that's being tested.
    await database.query('ALTER TABLE outbox.events SET (autovacuum_enabled = off)')
    await database.query(sql)
    const service = await database.connect(users.service)

    const countReads = async () => (await service.query<{ pages: number; rows: number }>(READS_SQL)).rows[0]!
    const measureCheck = async (id: string, { hasEvent }: { hasEvent: boolean }) => {
      await service.query('BEGIN')
      await service.query('INSERT INTO orders (id) VALUES ($1)', [id])
      if (hasEvent) {
        await service.query("INSERT INTO outbox.events (event_type, aggregate_id, payload) VALUES ('t', $1, '{}')", [
          id,
        ])
      }
      const before = await countReads()
      await service.query('SET CONSTRAINTS require_event IMMEDIATE')
      const after = await countReads()
      await service.query('ROLLBACK')
      return { pages: after.pages - before.pages, rows: after.rows - before.rows }
    }

    for (let commit = 0; commit < WARM_UP_COMMITS; commit++) {
      await measureCheck(`early-${commit}`, { hasEvent: false })
    }

    // Half of the events belong to one order. Skip the outbox's own trigger because the queue doesn't matter here.
    await database.query(`
      SET LOCAL session_replication_role = replica;
      INSERT INTO outbox.events (id, event_type, aggregate_id, created_at, payload)
      SELECT lpad(to_hex(i), 32, '0')::uuid, 't', CASE WHEN i % 2 = 0 THEN 'busy' ELSE 'order-' || i END,
             now() - interval '1 day' + i * interval '1 millisecond', '{}'
      FROM generate_series(1, ${EVENT_COUNT}) i`)

    for (const id of ['busy', 'quiet']) {
      for (const hasEvent of [true, false]) {
        const { pages, rows } = await measureCheck(id, { hasEvent })

        expect(pages).toBeGreaterThan(0)
        expect(pages).toBeLessThanOrEqual(MAX_PAGES)
        expect(rows).toBeLessThanOrEqual(MAX_ROWS)
      }
    }
  },
)
