// Tests how an operator looks up an event's consumers through the Data API.
import { afterAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { readEventDetails } from '../../../src/store/list/event-history.js'
import { migrateInbox } from '../../../src/store/migrate/migrator.js'
import { startQueueRigWithDataApi } from '../../support/database/engine-data-api.js'

const { api, rig } = await startQueueRigWithDataApi()
const { query, dialect } = rig
const isMysql = rig.engine === 'mysql'

await rig.reset(['a'], [{ eventType: '*', to: 'a' }])
const [id = '', other = ''] = await rig.write('OrderPlaced', null, 2)

const user = `on_call_${api.database.slice(-8)}`
if (isMysql) {
  await query(`CREATE USER ${user} IDENTIFIED BY 'any' DEFAULT ROLE outbox_operator`)
  await query(`GRANT SELECT ON ${api.database}.* TO ${user}`)
} else {
  await query(`CREATE USER ${user} IN ROLE outbox_operator`)
}
afterAll(() => query(`DROP USER ${user}`))
const operator = api.databaseAs(user)

const readInbox = async (executor: SqlExecutor = operator) => (await readEventDetails(executor, 'outbox', id))!.inbox
const secondsAgo = (seconds: number) => `${dialect.now} - ${dialect.ms(1000 * seconds)}`
const recordUnnamed = () =>
  query(`INSERT INTO outbox.inbox (event_id, handled_at${isMysql ? ', call_id' : ''})
    VALUES ('${id}', ${secondsAgo(20)}${isMysql ? `, ''` : ''})`)

beforeEach(async () => {
  await query('DROP TABLE IF EXISTS outbox.inbox, outbox.inbox_events')
  await migrateInbox(api.databaseAs(), {
    schema: 'outbox',
    clock: systemClock,
    deadline: deadlineAfter(systemClock, 60_000),
  })
})

describe('looking up the consumers that handled an event', () => {
  test("lists the event's inbox records oldest first, including replays", async () => {
    await recordUnnamed()
    await query(`INSERT INTO outbox.inbox_events (consumer, event_id, replay_id, handled_at) VALUES
      ('stock', '${id}', '', ${secondsAgo(30)}),
      ('stock', '${id}', 'r-1', ${secondsAgo(0)}),
      ('mail', '${other}', '', ${secondsAgo(0)}),
      ('Billing ü', '${id}', '', ${secondsAgo(10)})`)
    const ago = (seconds: number) => expect.closeTo(Date.now() - 1000 * seconds, -4) as number

    expect(await readInbox()).toEqual({
      access: 'readable',
      error: null,
      handled: [
        { consumer: 'stock', replayId: null, atMs: ago(30) },
        { consumer: null, replayId: null, atMs: ago(20) },
        { consumer: 'Billing ü', replayId: null, atMs: ago(10) },
        { consumer: 'stock', replayId: 'r-1', atMs: ago(0) },
      ],
    })
  })

  test('returns an empty list if the inbox is empty', async () => {
    expect(await readInbox()).toEqual({ access: 'readable', error: null, handled: [] })
  })

  test("finds an unnamed consumer's record in the first release's inbox, which has no inbox_events table", async () => {
    await query('DROP TABLE outbox.inbox_events')
    await recordUnnamed()

    expect(await readInbox()).toMatchObject({ access: 'readable', handled: [{ consumer: null }] })
  })

  test('reports a missing inbox as absent without querying it', async () => {
    await query('DROP TABLE outbox.inbox, outbox.inbox_events')
    api.requests.length = 0

    expect(await readInbox()).toEqual({ access: 'absent', error: null, handled: [] })
    expect(api.requests.filter(({ sql }) => sql?.includes('inbox'))).toEqual([])
  })

  test('returns a partial list and an error if one inbox table cannot be read', async () => {
    await recordUnnamed()
    await query('ALTER TABLE outbox.inbox_events RENAME COLUMN handled_at TO done_at')

    expect(await readInbox()).toMatchObject({
      access: 'failed',
      error: expect.stringContaining('handled_at') as string,
      handled: [{ consumer: null }],
    })
  })

  test('reports that access is denied if the user cannot read the inbox', async () => {
    await recordUnnamed()
    if (!isMysql) {
      await query('REVOKE SELECT ON outbox.inbox, outbox.inbox_events FROM outbox_operator')
    }
    const reader = isMysql ? await createMysqlReader() : operator

    expect(await readInbox(reader)).toEqual({
      access: 'denied',
      error: expect.stringContaining('denied') as string,
      handled: [],
    })
  })
})

/** On MySQL, the operator role can read the whole schema, so grant this user each privilege individually. */
async function createMysqlReader(): Promise<SqlExecutor> {
  const name = `reader_${api.database.slice(-8)}`
  await query(`CREATE USER ${name} IDENTIFIED BY 'any'`)
  await query(`GRANT SELECT ON ${api.database}.* TO ${name}`)
  await query(`GRANT EXECUTE ON outbox.* TO ${name}`)

  for (const row of await query('SHOW TABLES FROM outbox')) {
    const table = String(Object.values(row)[0])
    await query(`GRANT ${table.startsWith('inbox') ? 'INSERT' : 'SELECT'} ON outbox.${table} TO ${name}`)
  }

  onTestFinished(async () => {
    await query(`DROP USER ${name}`)
  })
  return api.databaseAs(name)
}

describe('looking up an event in a large inbox', () => {
  const ROWS = 20_000
  const CONSUMERS = 5
  const tables = ['outbox.inbox', 'outbox.inbox_events']
  const analyze = () => query(`ANALYZE ${isMysql ? 'TABLE' : ''} ${tables.join(', ')}`)
  const numbers = isMysql
    ? `JSON_TABLE(CONCAT('[0', REPEAT(',0', ${ROWS - 1}), ']'), '$[*]' COLUMNS (i FOR ORDINALITY)) numbers`
    : `generate_series(1, ${ROWS}) i`

  /** Counts the rows and index entries read by the inbox queries, using one Data API transaction. */
  async function countReads(): Promise<{ reads: number; found: number }> {
    const transaction = await operator.begin()
    const sql = isMysql
      ? `SELECT CONCAT(SUM(variable_value), '') AS n FROM performance_schema.session_status WHERE variable_name LIKE 'Handler_read%'`
      : `SELECT CONCAT(sum(pg_stat_get_xact_tuples_returned(oid)), '') AS n FROM pg_class WHERE relname LIKE 'inbox%'`
    const readCounter = async () => Number((await transaction.execute({ sql, repeatable: true })).rows[0]!['n'])

    let reads = 0
    const { handled } = await readInbox({
      serverVersion: () => operator.serverVersion(),
      execute: async (statement) => {
        if (!statement.sql.includes('inbox')) {
          return operator.execute(statement)
        }
        const before = await readCounter()
        const result = await transaction.execute(statement)
        reads += (await readCounter()) - before
        return result
      },
    })

    await transaction.rollback()
    return { reads, found: handled.length }
  }

  test.each(['missing', 'outdated', 'accurate'])(
    'does not scan the tables if the planner statistics are %s',
    async (statistics) => {
      for (const table of tables) {
        await query(`ALTER TABLE ${table} ${isMysql ? 'STATS_AUTO_RECALC = 0' : 'SET (autovacuum_enabled = off)'}`)
      }

      const record = (eventId: string, condition: string) =>
        query(`INSERT INTO outbox.inbox_events (consumer, event_id)
        SELECT CONCAT('consumer-', i % ${CONSUMERS}), ${eventId} FROM ${numbers} WHERE ${condition}`)
      await record(`'${id}'`, `i <= ${CONSUMERS}`)
      // Collect statistics while each consumer only has one row.
      if (statistics === 'outdated') {
        await analyze()
      }

      await record(`CONCAT(i, '-event')`, 'TRUE')
      await query(`INSERT INTO outbox.inbox (event_id${isMysql ? ', call_id' : ''})
      SELECT CONCAT(i, '-event')${isMysql ? `, ''` : ''} FROM ${numbers}`)
      if (statistics === 'accurate') {
        await analyze()
      }

      const { reads, found } = await countReads()

      expect(found).toBe(CONSUMERS)
      expect(reads).toBeGreaterThanOrEqual(CONSUMERS)
      // MySQL also counts the rows of its own status table.
      expect(reads).toBeLessThan(ROWS / 10)
    },
  )
})
