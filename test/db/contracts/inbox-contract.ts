import path from 'node:path'
import { beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { buildRelease } from '../../rigs/releases/build-release.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import * as current from '../../../src/client/drivers/sql.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { migrateInbox } from '../../../src/store/migrate/migrator.js'
import { readCodeBlocks } from '../../support/manual/code-blocks.js'

export const INBOX_SCHEMA = 'inbox_under_test'

export interface InboxTestDatabase {
  readonly engine: EngineName
  readonly owner: SqlDatabase
  /** A user without permissions. */
  readonly user: string
  /** Connects as `user` with a lock timeout. */
  readonly connect: () => Promise<current.AnyTransaction & { end(): Promise<void> }>
}

type Options = Partial<current.InboxOptions<current.AnyDatabase<current.AnyTransaction>>>

/** Tests named consumers and pruning alongside the consumers of release 0.18.0, which didn't require a name. */
export function describeInbox({ engine, owner, user, connect }: InboxTestDatabase): void {
  const schema = INBOX_SCHEMA
  const isMysql = engine === 'mysql'
  const runAsOwner = async (sql: string) => (await owner.execute({ sql, repeatable: false })).rows
  const count = async (table: string) =>
    Number((await runAsOwner(`SELECT count(*) AS n FROM ${schema}.${table}`))[0]?.['n'])
  const migrateOptions = () => ({ schema, clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) })

  async function transaction<Value>(
    work: (tx: current.AnyTransaction) => Promise<Value>,
    setup = 'SELECT 1',
  ): Promise<Value> {
    const tx = await connect()
    try {
      await tx.query(setup, [])
      await tx.query('BEGIN', [])
      const value = await work(tx)
      await tx.query('COMMIT', [])
      return value
    } finally {
      await tx.end()
    }
  }
  const openInbox = (options: Options = {}, library = current) =>
    library.createInbox({ consumer: undefined, database: { transaction }, schema, ...options })
  const noEffect = () => Promise.resolve()
  const tryHandle = async (inbox: current.Inbox<current.AnyTransaction>, id: string) =>
    (await inbox.handle(id, noEffect)).handled

  /** Delivers events from a queue through `sqsHandler` and returns the IDs that took effect. */
  async function receive(
    inbox: current.Inbox<current.AnyTransaction>,
    queue: string,
    ...ids: string[]
  ): Promise<string[]> {
    const effects: string[] = []
    const Records = ids.map((id) => ({
      messageId: id,
      body: JSON.stringify({ specversion: '1.0', id, type: 'A' }),
      eventSourceARN: `arn:aws:sqs:us-east-1:111122223333:${queue}`,
      attributes: {},
      messageAttributes: {},
    }))
    const handler = current.sqsHandler(inbox, { A: ({ id }) => Promise.resolve(effects.push(id)) })

    expect(await handler({ Records })).toEqual({ batchItemFailures: [] })
    return effects
  }

  /** Returns the statements of the guide's SQL block for this engine that contains `text`. */
  function readGuideSql(text: string): string[] {
    const blocks = readCodeBlocks('docs/guide/plain-sql.md', 'sql')
    const block = blocks.find((it) => it.startsWith(`-- ${isMysql ? 'MySQL' : 'PostgreSQL'}`) && it.includes(text))
    return block!.replaceAll('outbox.', `${schema}.`).split(';').slice(0, -1)
  }

  let released: typeof current
  const openUnnamedInbox = () => openInbox({}, released)

  beforeAll(async () => {
    const entryPoint = path.join(await buildRelease('c23bd736'), 'dist/esm/src/client/drivers/sql.js')
    released = (await import(entryPoint)) as typeof released
  })
  beforeEach(async () => {
    await runAsOwner(`DROP SCHEMA IF EXISTS ${schema} ${isMysql ? '' : 'CASCADE'}`)
    await migrateInbox(owner, migrateOptions())
    await runAsOwner(isMysql ? `REVOKE ALL, GRANT OPTION FROM ${user}` : `GRANT USAGE ON SCHEMA ${schema} TO ${user}`)
    for (const table of ['inbox', 'inbox_events']) {
      await runAsOwner(`GRANT SELECT, INSERT, DELETE ON ${schema}.${table} TO ${user}`)
    }

    // Release 0.18.0 warns when it finds a named consumer's record in the unnamed inbox.
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
    return () => warn.mockRestore()
  })

  describe('a consumer and release 0.18.0', () => {
    const stock = { consumer: 'stock' }

    test("skip each other's events and replays", async () => {
      const [before, after] = [openInbox(stock, released), openInbox(stock)]
      await before.handle('a', noEffect)
      await before.handle({ id: 'b', replayid: 'r' }, noEffect)
      await after.handle('c', noEffect)
      await after.handle({ id: 'd', replayid: 'r' }, noEffect)

      for (const event of ['a', { id: 'b', replayid: 'r' }, 'c', { id: 'd', replayid: 'r' }, 'd']) {
        expect(await after.handle(event, noEffect)).toEqual({ handled: false })
        expect(await before.handle(event, noEffect)).toEqual({ handled: false })
      }
    })

    test.for([false, true])(
      'send the same statements for a new event (ownsUnnamedInbox: %s)',
      async (ownsUnnamedInbox) => {
        async function countStatements(library: typeof current): Promise<number> {
          let statements = 0
          const counting = (tx: current.AnyTransaction): current.AnyTransaction => ({
            query: (sql, parameters) => {
              statements++
              return tx.query(sql, parameters)
            },
          })
          const database: Options['database'] = { transaction: (work) => transaction((tx) => work(counting(tx))) }
          const inbox = openInbox({ ...stock, ownsUnnamedInbox, database }, library)

          // The first event also inspects the database.
          await receive(inbox, 'stock', crypto.randomUUID())
          statements = 0
          await receive(inbox, 'stock', crypto.randomUUID())
          return statements
        }

        expect(await countStatements(current)).toBe(await countStatements(released))
      },
    )
  })

  describe('a named consumer', () => {
    test('is told which grants it needs to handle events or prune', async () => {
      await runAsOwner(`REVOKE SELECT, INSERT, DELETE ON ${schema}.inbox_events FROM ${user}`)
      const inbox = openInbox({ consumer: 'stock', ownsUnnamedInbox: true })

      await expect(tryHandle(inbox, 'a')).rejects.toThrow(
        /inbox_events .*inbox: true.*"outbox migrate --inbox" and grant SELECT and INSERT/,
      )
      await expect(inbox.prune({ olderThanDays: 30 })).rejects.toThrow('grant SELECT and DELETE')
      expect(await count('inbox')).toBe(0)
    })

    test("is told that DataApiUser doesn't grant the unnamed inbox", async () => {
      await runAsOwner(`REVOKE SELECT, INSERT ON ${schema}.inbox FROM ${user}`)
      const inbox = openInbox({ consumer: 'stock', ownsUnnamedInbox: true })

      await expect(tryHandle(inbox, 'a')).rejects.toThrow(
        /\.inbox is missing.*DataApiUser does not grant access for ownsUnnamedInbox.*grant SELECT and INSERT/,
      )
      expect(await count('inbox_events')).toBe(0)
    })

    test('skips a record that plain SQL added to the unnamed inbox without a column list', async () => {
      await transaction(async (tx) =>
        tx.query(`INSERT INTO ${schema}.inbox VALUES ('a', '', ${isMysql ? "''," : ''} now())`, []),
      )

      expect(await tryHandle(openInbox({ consumer: 'stock', ownsUnnamedInbox: true }), 'a')).toBe(false)
    })

    test("doesn't skip another consumer's event if both set ownsUnnamedInbox, even with an older snapshot", async () => {
      const [stock, billing] = ['stock', 'billing'].map((consumer) => openInbox({ consumer, ownsUnnamedInbox: true }))

      const result = await transaction(async (tx) => {
        await tx.query(`SELECT count(*) FROM ${schema}.inbox`, [])
        await tryHandle(stock!, 'a')
        return billing!.once(tx, 'a', noEffect)
      })

      expect(result.handled).toBe(true)
      expect(await tryHandle(billing!, 'a')).toBe(false)
    })

    test("doesn't handle an event twice when ownsUnnamedInbox is enabled, rolled back or removed", async () => {
      const [before, named] = [openUnnamedInbox(), openInbox({ consumer: 'stock', ownsUnnamedInbox: true })]
      await tryHandle(before, 'a')

      expect(await receive(named, 'stock', 'a', 'b')).toEqual(['b'])
      expect(await receive(before, 'stock', 'b')).toEqual([])
      expect(await receive(openInbox({ consumer: 'stock' }), 'stock', 'b', 'c')).toEqual(['c'])
      expect(await receive(named, 'stock', 'c')).toEqual([])
      expect(await receive(openInbox({ consumer: 'billing' }), 'billing', 'a', 'b')).toEqual(['a', 'b'])
    })

    test('handles each event once when instances with and without ownsUnnamedInbox run concurrently', async () => {
      const named = openInbox({ consumer: 'stock', ownsUnnamedInbox: true })
      const adjacentVersions = [openUnnamedInbox(), openInbox({ consumer: 'stock' })]
      for (let round = 0; round < 20; round++) {
        const other = adjacentVersions[round % 2]!
        const outcomes = await Promise.all([named, other, named, other].map((inbox) => tryHandle(inbox, `e${round}`)))
        expect(outcomes.filter(Boolean)).toHaveLength(1)
      }
    })

    test("skips an event that was recorded using the guide's plain SQL", async () => {
      const [insert = ''] = readGuideSql('INSERT')
      await transaction(async (tx) => [await tx.query(insert, []), await tx.query(insert, [])])
      expect(await tryHandle(openInbox({ consumer: 'stock' }), '<event id>')).toBe(false)
    })

    test("doesn't block other events or consumers during its transaction, even after a duplicate", async () => {
      const inbox = openInbox({ consumer: 'stock', ownsUnnamedInbox: true })
      await tryHandle(inbox, 'b')
      await tryHandle(openInbox({ consumer: 'stock' }), 'd')
      await transaction(async (tx) => {
        for (const id of ['b', 'd', 'f']) {
          await inbox.once(tx, id, noEffect)
        }
        for (const id of ['a', 'c', 'e', 'g']) {
          expect(await tryHandle(inbox, id)).toBe(true)
        }
        expect(await tryHandle(openInbox({ consumer: 'billing' }), 'f')).toBe(true)
      })
    })

    test.runIf(isMysql)('throws instead of skipping an event if MySQL truncates the event ID', async () => {
      await runAsOwner(`ALTER TABLE ${schema}.inbox_events MODIFY event_id VARCHAR(3) NOT NULL`)
      await expect(tryHandle(openInbox({ consumer: 'stock' }), 'abcd')).rejects.toThrow(
        "rejected or modified the event's key",
      )
    })
  })

  async function addRecords(consumer: string | undefined, ageDays: number, length: number): Promise<void> {
    const rows = Array.from(
      { length },
      (_, index) => `('${ageDays}ë${index}', now() - INTERVAL '${ageDays}' DAY, '${consumer ?? ''}')`,
    )
    const target =
      consumer === undefined
        ? `inbox (event_id, handled_at, ${isMysql ? 'call_id' : 'replay_id'})`
        : 'inbox_events (event_id, handled_at, consumer)'
    await runAsOwner(`INSERT INTO ${schema}.${target} VALUES ${rows.join(',')}`)
  }

  describe('inbox pruning', () => {
    beforeEach(async () => {
      for (const consumer of [undefined, 'billing', 'stock']) {
        await addRecords(consumer, 31, 600)
      }
    })
    async function expectConsumersToProceed(): Promise<void> {
      for (const inbox of [openUnnamedInbox(), openInbox({ consumer: 'billing' }), openInbox({ consumer: 'stock' })]) {
        for (const prefix of ['0', '31ë1', 'z']) {
          expect(await tryHandle(inbox, prefix + crypto.randomUUID())).toBe(true)
        }
      }
    }

    test("deletes only the consumer's own old records", async () => {
      for (const consumer of [undefined, 'stock']) {
        await addRecords(consumer, 29, 5)
      }
      expect(await openInbox({ consumer: 'stock' }).prune({ olderThanDays: 30 })).toEqual({ deleted: 600, more: false })
      expect([await count('inbox'), await count('inbox_events')]).toEqual([605, 605])
      const owner = openInbox({ consumer: 'stock', ownsUnnamedInbox: true })
      expect(await owner.prune({ olderThanDays: 30 })).toEqual({ deleted: 600, more: false })
      expect([await count('inbox'), await count('inbox_events')]).toEqual([5, 605])
    })

    const beforeEachCommit = (hook: () => unknown): current.AnyDatabase<current.AnyTransaction> => ({
      transaction: (work) =>
        transaction(async (tx) => {
          const value = await work(tx)
          await hook()
          return value
        }),
    })

    test('stops after the current batch when it is aborted', async () => {
      const controller = new AbortController()
      const inbox = openInbox({ consumer: 'stock', database: beforeEachCommit(() => controller.abort()) })

      expect(await inbox.prune({ olderThanDays: 30, signal: controller.signal })).toEqual({ deleted: 500, more: true })
      expect(await count("inbox_events WHERE consumer = 'stock'")).toBe(100)
    })

    test("doesn't block a consumer whose event ID sorts after the deleted records", async () => {
      const stock = { consumer: 'stock', ownsUnnamedInbox: true }
      const handleNew = async () => expect(await tryHandle(openInbox(stock), `z${crypto.randomUUID()}`)).toBe(true)
      const inbox = openInbox({ ...stock, database: beforeEachCommit(handleNew) })

      expect(await inbox.prune({ olderThanDays: 30 })).toEqual({ deleted: 1200, more: false })
    })

    // InnoDB locks the gap before a deleted row that is the first of its page, so these records fit into one page.
    test("doesn't block consumers with gap locks if all records fit in one index page", async () => {
      for (const table of ['inbox', 'inbox_events']) {
        await runAsOwner(`TRUNCATE ${schema}.${table}`)
      }
      for (const consumer of [undefined, 'billing', 'stock']) {
        await addRecords(consumer, 31, 20)
      }
      const inbox = openInbox({
        consumer: 'stock',
        ownsUnnamedInbox: true,
        database: beforeEachCommit(expectConsumersToProceed),
      })

      expect(await inbox.prune({ olderThanDays: 30 })).toEqual({ deleted: 40, more: false })
    })

    test.each(['inbox_events', 'inbox'])("doesn't block consumers when the guide's SQL prunes %s", async (table) => {
      const [named = '', setup] = readGuideSql('DELETE').reverse()
      const sql =
        table === 'inbox' ? named.replaceAll('inbox_events', table).replace("consumer = 'stock'", 'TRUE') : named

      await transaction(async (tx) => {
        await tx.query(sql, [])
        await expectConsumersToProceed()
      }, setup)

      expect(await count(`${table} WHERE handled_at < now() - INTERVAL '30' DAY`)).toBe(table === 'inbox' ? 0 : 600)
    })
  })
}
