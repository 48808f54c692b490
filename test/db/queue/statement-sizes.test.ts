// Work that could exceed the Data API's 45-second timeout in one statement is split up or bounded. These tests lower
// the thresholds so that they need less data.
import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { maxCountedEvents, minDeepEvents } from '../../../src/core/model/backlog.js'
import type { ErasureSelector } from '../../../src/core/model/erasure.js'
import type { SqlDatabase, SqlExecutor } from '../../../src/core/ports/index.js'
import { executeInBatches } from '../../../src/operations/actions/batches.js'
import { MAX_SWEPT_SOURCES } from '../../../src/store/actions/sweep.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { buildErasurePreviewNotes } from '../../../src/operations/format/erasure-text.js'
import { readEventDetails } from '../../../src/store/list/event-history.js'
import { paginateFilter } from '../../../src/store/actions/action-pages.js'
import { applyAction, previewAction } from '../../../src/store/actions/actions.js'
import { configure } from '../../../src/store/routing/configure.js'
import { continueErasure, previewErasure } from '../../../src/store/erasure/erasure.js'
import { readSqlSources } from '../../../src/store/schema-files.js'
import type { ActionFilter } from '../../../src/store/shared/engine-port.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import { startQueueRigWithDataApi } from '../../support/database/engine-data-api.js'
import { delivered, failed, ids, unsent } from '../../support/database/queue-rig.js'

const { api, rig } = await startQueueRigWithDataApi()
const dataApi = api.databaseAs()
const ago = (ms: number) => `${rig.dialect.now} - ${rig.dialect.ms(ms)}`
const readRoutineSource = (name: string) =>
  readSqlSources(rig.engine, mysqlRoutines).functions.find(({ path }) => path === `functions/${name}.sql`)!.text

beforeEach(() => rig.clear(['a', 'b', 'c'], [{ eventType: 'Routed', to: ['a', 'b'] }]))

test('a batched reroute from 100 destinations (MAX_SWEPT_SOURCES) moves all events in order through the Data API', async () => {
  const user = `operator_${randomUUID().slice(0, 8)}`
  if (rig.engine === 'postgres') {
    await rig.query(`CREATE ROLE ${user} LOGIN IN ROLE outbox_operator`)
  } else {
    await rig.query(`CREATE USER ${user} IDENTIFIED BY 'any' DEFAULT ROLE outbox_operator`)
    await rig.query(`GRANT SELECT ON ${api.database}.* TO ${user}`)
  }

  const written: string[] = []
  for (let n = 0; n < MAX_SWEPT_SOURCES; n++) {
    written.push(...(await rig.write('Routed', 'k', 1, { destination: `from-${n}` })))
  }
  written.push(...(await rig.write('Routed', null, 2, { destination: 'from-0' })))

  const batches: number[] = []
  for (const filter of [{ to: 'b' }, { destination: 'b', to: 'c' }]) {
    await executeInBatches(
      api.databaseAs(user),
      'outbox',
      { action: 'reroute', filter },
      { actor: 'test', reason: 'test' },
      { batchEvents: 40, onBatch: ({ events }) => void batches.push(events) },
    )
  }
  // Events without a key are in a separate batch, which shows that the action used a sweep.
  expect(batches).toEqual([40, 40, 20, 2, 40, 40, 20, 2])

  const moved = await rig.query<{ id: string }>(
    `SELECT event_id AS id FROM outbox.queue WHERE destination = 'c' ORDER BY seq`,
  )
  expect(moved.map(({ id }) => id)).toEqual(written)
})

describe('a deployment that applies a new route to unrouted events in batches', () => {
  const countParkedEvents = async () =>
    (await rig.query(`SELECT seq FROM outbox.queue WHERE destination = '' AND next_at IS NULL`)).length
  const routes = [{ eventType: '*', to: 'a' }]
  const deployInBatches = (afterEachBatch: () => Promise<void>) => {
    const database: SqlDatabase = {
      ...dataApi,
      async begin() {
        const transaction = await dataApi.begin()
        return {
          ...transaction,
          async execute(statement) {
            const result = await transaction.execute(statement)
            if (statement.sql.includes('wake_unrouted')) {
              await afterEachBatch()
            }
            return result
          },
        }
      },
    }
    return configure(database, 'outbox', { destinations: ['a'], routes }, { pageRows: 3 })
  }

  test('makes all events visible to relays in key order only after the last batch', async () => {
    // On PostgreSQL, no index covers a parked event that is acknowledged and has no ordering key.
    const older = [...(await rig.write('Unrouted', null, 2)), ...(await rig.write('Unrouted', 'k', 9))]
    await rig.claim('a')
    await rig.act('acknowledge', {}, { maxRows: 2 })
    const parkedCounts: number[] = []
    await deployInBatches(async () => void parkedCounts.push(await countParkedEvents()))

    expect(parkedCounts.length).toBeGreaterThanOrEqual(3)
    expect(new Set(parkedCounts)).toEqual(new Set([11]))
    expect(await countParkedEvents()).toBe(0)

    const newer = await rig.write('Unrouted', 'k')
    expect(ids(await rig.claim('a'))).toEqual([...older, ...newer])
  })

  test('changes nothing and keeps no lock if it is interrupted', async () => {
    await rig.write('Unrouted', 'k', 6)
    await rig.claim('a')
    await expect(deployInBatches(() => Promise.reject(new Error('interrupted')))).rejects.toThrow('interrupted')
    expect(await countParkedEvents()).toBe(6)

    await rig.configure(['a'], routes)
    expect(await countParkedEvents()).toBe(0)
  })
})

test('the reroute_horizon function holds back even an unrelated destination if too many events await routing', async () => {
  const isMysql = rig.engine === 'mysql'
  const sqlWithLowerLimit = readRoutineSource('reroute_horizon')
    .replace(/reroute_horizon\w*\(/, 'lowered_horizon(')
    .replace(/(c_too_many_events .*) \d+;/, '$1 3;')
  await rig.query(isMysql ? sqlWithLowerLimit : `SET LOCAL search_path = outbox; ${sqlWithLowerLimit}`)

  const session = await rig.openSession()
  const isHeldBack = async () => {
    if (isMysql) {
      await session.query(`CALL outbox.lowered_horizon('c', @horizon)`)
    }
    const horizon = isMysql ? '@horizon' : `outbox.lowered_horizon('c')`
    return (await session.query(`SELECT 1 FROM outbox.queue WHERE seq < ${horizon}`)).length === 0
  }

  await rig.write('Unrouted', 'k', 2)
  expect(await isHeldBack()).toBe(false)

  await rig.write('Unrouted', 'k')
  expect(await isHeldBack()).toBe(true)
})

describe('with events blocked by a failed event', () => {
  /** Writes a failed event and its followers. */
  async function block(key: string, followers: number): Promise<string[]> {
    const head = await rig.write('Other', key, 1, { destination: 'a' })
    await rig.settle('a', await rig.claim('a'), failed)
    return [...head, ...(await rig.write('Other', key, followers, { destination: 'a' }))]
  }
  const change = (table: 'events' | 'queue', id: string | undefined, values: string) =>
    rig.query(`UPDATE outbox.${table} SET ${values} WHERE ${table === 'events' ? 'id' : 'event_id'} = '${id}'`)
  const withRewrittenSql = (from: string, to: string): SqlDatabase => ({
    ...dataApi,
    execute: (statement) => dataApi.execute({ ...statement, sql: statement.sql.replaceAll(from, to) }),
  })

  /** Limits each erasure call to reading two of the events behind a blocker. */
  async function shortenCalls(): Promise<void> {
    const source = readRoutineSource('find_last_blockers')
    const install = async (sql: string) => {
      if (rig.engine === 'mysql') {
        await rig.query(`DROP PROCEDURE outbox.${mysqlRoutines.find_last_blockers}`)
      }
      await rig.query(rig.engine === 'mysql' ? sql : `SET LOCAL search_path = outbox; ${sql}`)
    }
    await install(source.replace(/(c_page_events .*) 250;/, '$1 2;').replace(/\+ (interval '?1 second)/i, '- $1'))
    onTestFinished(() => install(source))
  }
  const newErasure = (selector: ErasureSelector) => {
    const erasure = { selector, actor: 'test', reason: 'test', request: randomUUID() }
    return () => continueErasure(dataApi, 'outbox', erasure)
  }

  test('an erasure searches the blocked events over multiple calls without unblocking a match', async () => {
    await shortenCalls()
    const [long, short] = [await block('long', 9), await block('short', 1)]
    for (const id of [long[0], long[1], short[0]]) {
      await change('events', id, `aggregate_id = 'jane'`)
    }
    await change('queue', long[1], 'crashes = 1')

    const step = newErasure({ aggregateId: 'jane' })
    const stepUntil = async (shouldStop: (progress: Awaited<ReturnType<typeof step>>) => boolean) => {
      for (let calls = 1; calls < 30; calls++) {
        const progress = await step()
        if (shouldStop(progress)) {
          return { ...progress, calls }
        }
      }
      throw new Error('the erasure does not get there')
    }
    expect(await step()).toMatchObject({ done: false, erased: 0, undelivered: 0, waiting: 0 })

    // This match isn't in the batch. The calls scan the long key once for both of its blockers, then the short key.
    await change('events', long[8], `aggregate_id = 'jane'`)
    const first = await stepUntil(({ erased }) => erased > 0)

    expect(first).toMatchObject({ erased: 1, waiting: 2 })
    expect(first.calls).toBeLessThanOrEqual(6)
    expect(ids(await rig.claim('a'))).toEqual([short[1]])
    expect(await stepUntil(({ done }) => done)).toMatchObject({ erased: 4, waiting: 0 })
    expect(ids(await rig.claim('a'))).toEqual([...long.slice(2, 8), long[9]])
  })

  const reroute = {
    action: 'reroute',
    filter: { destination: 'b', to: 'a' },
    maxRows: 9,
    actor: 'test',
    reason: 'test',
  } as const
  test.each([
    ['a reroute', { destination: 'b' }, () => applyAction(dataApi, 'outbox', { ...reroute, request: randomUUID() })],
    [
      'a new route',
      {},
      () => configure(dataApi, 'outbox', { destinations: ['a'], routes: [{ eventType: '*', to: 'a' }] }),
    ],
  ])(
    'an erasure does not unblock a matching event that %s moves into an already searched range',
    async (_, origin, move) => {
      await shortenCalls()
      const [head] = await block('k', 2)
      const [moved] = await rig.write('Other', 'k', 1, origin)
      await rig.write('Other', 'k', 8, { destination: 'a' })
      await change('events', head, `aggregate_id = 'jane'`)

      const step = newErasure({ aggregateId: 'jane' })
      await step()
      // The match isn't in the batch, and the next call searches past its position.
      await change('events', moved, `aggregate_id = 'jane'`)
      await step()
      await move()
      do {
        expect(ids(await rig.claim('a'))).not.toContain(moved)
      } while (!(await step()).done)
    },
  )

  test('an erasure postpones erasing the failed event if a reroute commits while the erasure waits for a lock', async () => {
    const [head] = await block('k', 1)
    await change('events', head, `aggregate_id = 'jane'`)

    const operator = await dataApi.begin()
    await operator.execute({ sql: `UPDATE outbox.destinations SET error = NULL WHERE name = 'a'`, repeatable: true })
    const step = newErasure({ aggregateId: 'jane' })()
    const waiting =
      rig.engine === 'mysql'
        ? `SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT INTO destinations%'`
        : `SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()`
    await expect.poll(() => rig.query(waiting)).toHaveLength(1)

    await rig.query(`INSERT INTO outbox.audit (actor, action, reason, filter, request, ${rig.engine === 'mysql' ? 'events' : 'event_ids'})
      VALUES ('test', 'reroute', 'test', '{}', '${randomUUID()}', ${rig.engine === 'mysql' ? 0 : `'{}'`})`)
    await operator.commit()
    expect(await step).toMatchObject({ erased: 0, waiting: 1 })
  })

  test("an abandoned erasure's audit entry does not retain the ID of an event that another erasure deletes", async () => {
    await shortenCalls()
    const [[jane], [john], [named]] = [await block('k', 3), await block('l', 3), await block('m', 3)]
    await change('events', jane, `aggregate_id = 'jane'`)
    await change('events', john, `aggregate_id = 'john'`)
    for (const aggregateId of ['jane', 'john']) {
      await newErasure({ aggregateId })()
    }

    // All specified IDs fit in one batch, so no search is required.
    expect.soft(await newErasure({ ids: [named!] })()).toMatchObject({ erased: 1 })

    const step = newErasure({ aggregateId: 'jane' })
    while (!(await step()).done) {}
    const audit = JSON.stringify(await rig.query('SELECT filter FROM outbox.audit'))
    expect([jane, john].filter((id) => audit.includes(id!))).toEqual([john])
  })

  test("an erasure's dry run reports a lower bound when it reaches its counting limit", async () => {
    const selector = { ids: [(await block('k', 3))[0]!, (await block('l', 3))[0]!] }
    const readNotes = async (limit: number) =>
      buildErasurePreviewNotes(await previewErasure(dataApi, 'outbox', selector, limit), selector)

    expect(await readNotes(9)).toEqual([expect.stringContaining('unblocks 6 other events')])
    expect(await readNotes(6)).toEqual([expect.stringContaining('unblocks at least 4 other events')])
  })

  test('readEventDetails stops counting blocked events at maxCountedEvents', async () => {
    const [head] = await block('k', 3)
    const details = await readEventDetails(withRewrittenSql(`LIMIT ${maxCountedEvents}`, 'LIMIT 2'), 'outbox', head!)

    expect(details).toMatchObject({ destinations: [{ behind: 2 }] })
  })

  test.each([
    [minDeepEvents - 2, 3],
    [minDeepEvents - 1, 2],
  ])(
    'outbox status analyzes a sample of the backlog only if due plus failed events reach minDeepEvents (%i due)',
    async (due, behind) => {
      await block('k', 3)
      const sampling = withRewrittenSql('LIMIT 50000', 'LIMIT 2')
      const database: SqlDatabase = {
        ...dataApi,
        async execute(statement) {
          const result = await sampling.execute(statement)
          return { ...result, rows: result.rows.map((row) => (Number(row['due']) === 3 ? { ...row, due } : row)) }
        },
      }

      expect((await readDeliveryState(database, 'outbox')).causes).toMatchObject([{ events: 1, behind }])
    },
  )
})

describe('reading a large queue in pages', () => {
  const inPages = { pageRows: 2 }

  test.each([
    ['all keys', {}],
    ['one key', { orderingKey: 'k' }],
  ])('reroute preserves order if an event was in flight when its page was read (%s)', async (_, filter) => {
    const written = await rig.write('Other', 'k', 7, { destination: 'a' })
    const inFlight = await rig.claim('a', { maxRows: 1 })
    const releasingAfterFirstPage: SqlExecutor = {
      ...dataApi,
      async execute(statement) {
        if (statement.parameters?.['page_after'] !== undefined && inFlight.length > 0) {
          await rig.settle('a', inFlight, unsent)
        }
        return dataApi.execute(statement)
      },
    }

    const planned = {
      action: 'reroute',
      filter: { ...filter, to: 'c' },
      maxRows: 4,
      actor: 'test',
      reason: 'test',
    } as const
    const next = () => applyAction(releasingAfterFirstPage, 'outbox', { ...planned, request: randomUUID() }, inPages)

    expect(await next()).toBe(4)
    expect(ids(await rig.claim('c'))).toEqual(written.slice(0, 4))
    expect([await next(), await next()]).toEqual([3, 0])
  })

  test("the release action's preview marks its count of overtaking events as a lower bound", async () => {
    await rig.write('Other', 'k', 4, { destination: 'a' })
    await rig.settle('a', await rig.claim('a', { maxRows: 1 }), failed)
    const preview = await previewAction(dataApi, 'outbox', { action: 'release', filter: {} }, inPages)

    expect(preview).toMatchObject({ events: 1, overtaking: 2, mayHaveMoreOvertaking: true })
  })
})

describe('a paginated replay', () => {
  const inPages = { pageRows: 4 }
  const audit = { actor: 'test', reason: 'test' }
  let written: string[]
  // Six events reach "a" a second apart, and "b" much later, so each has receipts in two pages.
  beforeEach(async () => {
    written = await rig.write('Routed', 'k', 6)
    for (const name of ['a', 'b']) {
      await rig.settle(name, await rig.claim(name), delivered)
    }
    for (const [n, id] of written.entries()) {
      const at = `CASE destination WHEN 'a' THEN ${ago(60_000 - 1000 * n)} ELSE ${ago(30_000 - 1000 * n)} END`
      await rig.query(`UPDATE outbox.receipts SET at = ${at} WHERE event_id = '${id}'`)
    }
  })

  test('reads a limited number of receipts for each page', async () => {
    const counts = []
    for await (const filter of paginateFilter(dataApi, 'outbox', { action: 'replay', filter: {} }, inPages)) {
      counts.push((await previewAction(dataApi, 'outbox', { action: 'replay', filter })).events)
    }

    // Page boundaries are rounded to a millisecond, so a page can have an extra receipt.
    expect(Math.max(...counts)).toBeLessThanOrEqual(5)
    expect(counts.reduce((sum, count) => sum + count)).toBe(12)
  })

  test.each<[string, ActionFilter, number | undefined]>([
    ['to the same destinations', {}, undefined],
    ['to another destination', { to: 'c' }, undefined],
    ['of one destination', { destination: 'b' }, undefined],
    ['of one ordering key', { orderingKey: 'k' }, undefined],
    ['with a limit', {}, 7],
  ])('%s has the same preview as an unpaged replay', async (_, filter, maxRows) => {
    const planned = { action: 'replay', filter, maxRows } as const
    const unpagedPreview = await previewAction(dataApi, 'outbox', planned)
    const { events, destinations, sample } = unpagedPreview

    expect(events).toBeGreaterThan(4)
    expect(await previewAction(dataApi, 'outbox', planned, inPages)).toMatchObject({
      events,
      destinations,
      sample,
      mayHaveMoreKeys: true,
    })
  })

  test('fills each batch across pages, queuing each event once and in order', async () => {
    const planned = { action: 'replay', filter: { to: 'c', replayId: randomUUID() }, maxRows: 5, ...audit } as const
    const next = () => applyAction(dataApi, 'outbox', { ...planned, request: randomUUID() }, inPages)

    expect([await next(), await next(), await next()]).toEqual([5, 1, 0])
    expect(ids(await rig.claim('c'))).toEqual(written)
  })
})

test('the backlog still reports ages, failed events and suspected poison events beyond maxCountedEvents', async () => {
  await rig.write('Other', null, 3, { destination: 'a', inMs: 3_600_000 })
  const changes = {
    b: `due_at = ${ago(600_000)}, next_at = NULL`,
    c: `failed_at = ${ago(300_000)}, next_at = NULL`,
    misspelled: `due_at = ${ago(120_000)}, crashes = 3`,
  }
  for (const [destination, change] of Object.entries(changes)) {
    const [, id, acknowledged] = await rig.write('Other', null, 3, { destination })
    await rig.query(`UPDATE outbox.queue SET ${change} WHERE event_id = '${id}'`)
    await rig.query(
      `UPDATE outbox.queue SET due_at = ${ago(9_000_000)}, acknowledged = TRUE WHERE event_id = '${acknowledged}'`,
    )
  }

  const sqlWithLowerLimit = readRoutineSource('backlog')
    .replace(`LIMIT ${maxCountedEvents}`, 'LIMIT 3')
    .replace(`OFFSET ${maxCountedEvents - 1}`, 'OFFSET 2')
  const install = async (sql: string): Promise<void> => {
    await rig.query(rig.engine === 'mysql' ? sql : `SET LOCAL search_path = outbox; ${sql}`)
  }
  await install(sqlWithLowerLimit)
  onTestFinished(() => install(readRoutineSource('backlog')))

  const minutes = (seconds: number) => Math.floor(seconds / 60)
  const backlogs = (await rig.store.backlog()).map((backlog) => [
    ...[backlog.destination, backlog.scheduled, backlog.due, minutes(backlog.ageSeconds)],
    ...[backlog.failed, minutes(backlog.oldestFailedSeconds), backlog.suspected],
  ])

  expect(backlogs).toEqual([
    ['a', 3, 0, 0, 0, 0, 0],
    ['b', 0, 1, 10, 0, 0, 0],
    ['c', 0, 1, 0, 1, 5, 0],
    ['misspelled', 0, 1, 2, 0, 0, 1],
  ])
})
