import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { findFormat1 } from '../../src/takeover/find.js'
import { SqlError } from '../../src/core/model/errors.js'
import type { migrate } from '../../src/store/migrate/migrator.js'
import { deliverable, format1, Format1Rig, format1Writer, importReleased } from './format1-rig.js'

test('concurrent upgrades of a busy legacy outbox neither fail writes nor lose or reorder events', async () => {
  const rig = await Format1Rig.withOutbox()
  const client = await rig.api.db.connect()
  const newClient = await rig.api.db.connect()
  const outbox = format1Writer.createOutbox({ database: rig.oldDatabase })
  await rig.installBeside()

  const insertInto = (
    table: string,
  ): string => `INSERT INTO ${table} (event_type, idempotency_key, ordering_key, payload)
    VALUES ($1, $1, $2, '{}')
    ON CONFLICT (idempotency_key) WHERE idempotency_key IS NOT NULL DO NOTHING
    RETURNING id`
  const writers: Record<string, (name: string) => Promise<unknown>> = {
    library: (eventType) =>
      outbox.transaction((tx) => tx.writeEvents([{ eventType, orderingKey: 'library', payload: {} }])),
    events: (name) =>
      newClient.query({ name: 'prepared', text: insertInto('outbox.events'), values: [name, 'events'] }),
    sql: async (name) => {
      const insert = { name: 'prepared', text: insertInto('outbox'), values: [name, 'sql'] }
      await client.query('BEGIN')
      expect([(await client.query(insert)).rowCount, (await client.query(insert)).rowCount]).toEqual([1, 0])
      await client.query('COMMIT')
    },
  }

  const migrated = new AbortController()
  /** Repeats the work until it has also run after the migration and returns the number of rounds. */
  const repeat = async (work: (round: number) => Promise<unknown>): Promise<number> => {
    let round = 0
    while (!migrated.signal.aborted) {
      await Promise.all([work(round++), sleep(10)])
    }
    await work(round++)
    return round
  }

  const delivered: unknown[] = []
  const [written] = await Promise.all([
    Promise.all(
      Object.entries(writers).map(async ([key, write]) => ({ key, length: await repeat((n) => write(`${key} ${n}`)) })),
    ),
    repeat(async () => {
      const claim = await rig.oldClaim()
      if (claim.ids.length === 0) {
        return
      }
      delivered.push(
        ...(await rig.column('SELECT event_type FROM outbox WHERE id = ANY ($1) ORDER BY array_position($1, id)', [
          claim.ids,
        ])),
      )
      await claim.settle()
    }),
    Promise.all([rig.migrate(), rig.migrate()]).finally(() => migrated.abort()),
  ])

  expect(delivered.length).toBeGreaterThan(0)
  delivered.push(...(await rig.deliver()))
  for (const { key, length } of written) {
    expect(delivered.filter((name) => String(name).startsWith(key))).toEqual(
      Array.from({ length }, (_, n) => `${key} ${n}`),
    )
  }
  expect(await rig.column('SELECT DISTINCT status FROM outbox_status')).toEqual(['published'])
})

test('upgrading a legacy outbox stops old relays from claiming and waits for their leases', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.installBeside()

  await rig.write('of a slow relay')
  const slowClaim = await rig.oldClaim()
  await rig.write('of a frozen relay')
  const frozenClaim = await rig.oldClaim()
  await rig.write('unclaimed')

  let polls = 0
  const database = rig.aroundCommits(async (commit, step) => {
    await commit()
    if (step === 'stop-relays') {
      expect((await rig.oldClaim()).ids).toEqual([])
    }
    if (step !== 'await-leases') {
      return
    }

    polls++
    if (polls === 2) {
      await slowClaim.settle()
    }
    if (polls === 3) {
      await rig.query('UPDATE outbox_shard SET lease_until = now()')
    }
    if (polls === 4) {
      await frozenClaim.settle()
    }
  })

  await rig.migrate({ database })

  expect(await rig.deliver()).toEqual(['of a frozen relay', 'unclaimed'])
  await expect(rig.query('SELECT outbox_backlog()')).rejects.toThrow('use release 0.2.0 or later')
  expect(await rig.column('SELECT min_relay_version FROM outbox_meta')).toEqual(['0.2.0'])

  // CloudFormation runs the old migration when it rolls back. If that failed, the stack could not be deployed again.
  const old = await importReleased<{ migrate: typeof migrate }>('6b76a10', 'store/migrator.js')
  expect(
    await old.migrate(rig.oldDatabase, { ...rig.context(), schema: 'public', installation: 'orders' }),
  ).toMatchObject({
    applied: [],
  })
})

test('upgrading a legacy outbox waits for an open transaction while other writers continue', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.installBeside()
  const openSession = await rig.api.db.connect()
  const database = rig.aroundCommits(async (commit, step) => {
    await commit()
    if (step === 'await-leases') {
      await openSession.query(`BEGIN; INSERT INTO outbox (event_type, payload) VALUES ('open', '{}')`)
    }
  })

  const migration = rig.migrate({ database })
  const waiting = `SELECT 1 FROM pg_locks WHERE relation = 'outbox'::regclass AND mode = 'AccessExclusiveLock' AND NOT granted`
  await expect.poll(() => rig.column(waiting), { timeout: 60_000 }).toEqual([1])

  await rig.write('passing')
  await expect.poll(() => rig.column(waiting)).toEqual([1])
  await openSession.query('COMMIT')
  await migration

  expect((await rig.deliver()).map(String).sort()).toEqual(['open', 'passing'])
})

test('legacy relays keep running if the upgrade has too little time left to switch tables', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.installBeside()
  await rig.write('waiting')
  let remainingMs = 300_000
  const database = rig.aroundCommits(async (commit, step) => {
    await commit()
    if (step === 'copy-receipts') {
      remainingMs = 60_000
    }
  })

  await expect(rig.migrate({ database, deadline: { remainingMs: () => remainingMs } })).rejects.toThrow(
    'the old relays are still running',
  )
  expect(await findFormat1(rig.database)).toMatchObject([{ state: 'unfinished' }])
  expect((await rig.oldClaim()).ids).toHaveLength(1)
})

// Each step is one statement in one transaction, so this covers every point where a takeover can be interrupted.
test.each(['crash', 'lost reply'])(
  'upgrading a legacy outbox recovers from a %s before or after any commit',
  async (fault) => {
    const rig = await Format1Rig.withOutbox()
    await rig.installBeside()
    await rig.fillEveryState()
    await rig.query(`${format1.inboxSql({ schema: 'public' })} INSERT INTO outbox_inbox VALUES ('handled')`)

    const error =
      fault === 'crash' ? new Error('killed') : new SqlError('ambiguous', 'no reply', { errorName: 'TimeoutError' })
    const attempts = new Map<string, number>()
    const written: string[] = []
    const database = rig.aroundCommits(async (commit, step) => {
      const attempt = (attempts.get(step) ?? 0) + 1
      attempts.set(step, attempt)
      if (attempt === 1) {
        throw error
      }

      await commit()
      if (attempt > 2) {
        return
      }

      written.push(`after ${step}`)
      await rig.write(`after ${step}`, 'z')
      throw error
    })

    const clock = { ...rig.context().clock, sleep: () => Promise.resolve() }
    let outcome: unknown = error
    while (outcome === error) {
      outcome = await rig.migrate({ database, clock }).catch((caughtError: unknown) => caughtError)
    }

    expect(outcome).toMatchObject({
      warnings: fault === 'crash' ? [] : [expect.stringContaining('source')],
      problems: undefined,
    })
    expect(written).toEqual(expect.arrayContaining(['after link', 'after mirror', 'after switch', 'after unpark']))
    expect(await rig.deliver()).toEqual([...deliverable, ...written])
    expect(await rig.column('SELECT id FROM outbox.audit ORDER BY id')).toEqual(['1', '2', '3'])
    expect(await rig.column('SELECT event_id FROM outbox.inbox')).toEqual(['handled'])
    expect(await findFormat1(rig.database)).toEqual([])
  },
)

test('upgrading a large legacy outbox copies rows in batches and delivers none until all are copied', async () => {
  const rig = await Format1Rig.withOutbox()
  await rig.installBeside()
  await rig.query(`${format1.inboxSql({ schema: 'public' })}
    INSERT INTO outbox_inbox SELECT n FROM generate_series(1, 5100) n;
    INSERT INTO outbox_audit (actor, action, reason, filter, events, event_ids)
      SELECT 'ann', 'redrive', 'why', '{}', 0, '[]' FROM generate_series(1, 60);
    INSERT INTO outbox (event_type, payload) SELECT 'delivered', '{}' FROM generate_series(1, 10100);
    WITH gone AS (DELETE FROM outbox_delivery RETURNING event_id)
      INSERT INTO outbox_receipt (event_id, attempts, replays, destination) SELECT event_id, 1, 0, 'queue' FROM gone;
    INSERT INTO outbox (event_type, ordering_key, payload) SELECT n, n % 50, '{}' FROM generate_series(1, 5100) n;
    INSERT INTO outbox.events (event_type, destination, payload) SELECT 'beside', 'gone', '{}' FROM generate_series(1, 2100)`)

  const batches: Record<string, number> = {}
  const database = rig.aroundCommits(async (commit, step) => {
    await commit()
    batches[step] = (batches[step] ?? 0) + 1
    if (step !== 'switch' || batches[step] > 1) {
      return
    }
    expect(await rig.deliver()).toEqual([])
    expect(await rig.column(`SELECT count(*) FROM outbox_status WHERE status = 'pending'`)).toEqual(['5100'])
  })

  expect(await rig.migrate({ database })).toMatchObject({
    problems: undefined,
    stranded: [{ destination: 'gone', events: 2100 }],
  })

  expect(batches).toMatchObject({
    copy: 2,
    'copy-audit': 2,
    'copy-events': 2,
    'copy-receipts': 2,
    switch: 2,
    unpark: 2,
  })
  const counts = ['events', 'receipts', 'audit', 'inbox'].map(
    (table) => `(SELECT count(*) FROM outbox.${table}) AS ${table}`,
  )
  expect(await rig.query(`SELECT ${counts.join()}`)).toEqual([
    { events: '17300', receipts: '10100', audit: '60', inbox: '5100' },
  ])
  const due = await rig.column(
    `SELECT event_type FROM outbox.queue WHERE destination = 'queue' AND next_at < now() ORDER BY seq`,
  )
  expect(due).toEqual(Array.from({ length: 5100 }, (_, n) => String(n + 1)))
  expect(await rig.migrate()).toMatchObject({ applied: [], restored: undefined })
})
