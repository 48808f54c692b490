import { beforeEach, describe, expect, inject, onTestFinished, test } from 'vitest'
import { inspectSchema } from '../../../src/store/migrate/inspect.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { migrationContext } from '../../support/database/migrator-rig.js'
import { mysqlQueueRig } from '../../support/database/queue-rig.js'
import { drain } from '../races/sessions.js'

const rig = mysqlQueueRig(inject('mysqlUrl'))
beforeEach(() => rig.clear(['a'], [{ eventType: '*', to: 'a' }]))

const newContext = () => migrationContext(inject('mysqlUrl'), 'outbox')
const migrateAndListRestored = async (context = newContext()) => (await migrate(context.database, context)).restored

async function deliverOne(): Promise<bigint> {
  await rig.write('A', 'k')
  return (await drain(rig))[0]!.seq
}

describe("the queue's AUTO_INCREMENT counter", () => {
  const cacheCounter = async () => {
    await rig.query('ANALYZE TABLE outbox.queue')
    await rig.query(
      "SELECT auto_increment FROM information_schema.tables WHERE table_schema = 'outbox' AND table_name = 'queue'",
    )
  }

  test('is restored by a migration even if the receipts_at index is missing', async () => {
    const before = await deliverOne()
    await rig.query('ALTER TABLE outbox.receipts DROP INDEX receipts_at')
    await rig.query('ALTER TABLE outbox.queue AUTO_INCREMENT = 1')

    await migrateAndListRestored()

    expect(await deliverOne()).toBeGreaterThan(before)
  })

  test.each(['TRADITIONAL', 'ANSI'])(
    'is restored after a reset by one migration and left unchanged by the next, in SQL mode %s',
    async (mode) => {
      const [original] = await rig.query<{ mode: string }>('SELECT @@GLOBAL.sql_mode AS mode')
      onTestFinished(async () => {
        await rig.query('SET GLOBAL sql_mode = $1', [original!.mode])
      })
      await rig.query('SET GLOBAL sql_mode = $1', [mode])
      const before = await deliverOne()
      await cacheCounter()
      await rig.query('ALTER TABLE outbox.queue AUTO_INCREMENT = 1')

      expect((await inspectSchema(newContext())).repairable).toEqual([
        'the AUTO_INCREMENT counter of queue must be restored',
      ])
      expect(await migrateAndListRestored()).toEqual(['the AUTO_INCREMENT counter of queue'])
      expect(await migrateAndListRestored()).toBeUndefined()
      expect(await deliverOne()).toBeGreaterThan(before)
    },
  )

  test("isn't mistaken for a reset counter if events are delivered during a migration", async () => {
    await cacheCounter()
    const context = newContext()

    // An ALTER TABLE would wait for this transaction until the migration fails.
    const reader = await rig.connect()
    onTestFinished(() => reader.end(true))
    for (const sql of ['BEGIN', 'SELECT 1 FROM outbox.queue']) {
      await reader.query(sql)
    }
    const execute: typeof context.database.execute = async (...call) => {
      await rig.write('A')
      await drain(rig)
      return context.database.execute(...call)
    }

    expect(await migrateAndListRestored({ ...context, database: { ...context.database, execute } })).toBeUndefined()
  })
})

test.each([
  ['the backlog view has changed', "UPDATE outbox.migrations SET checksum = '' WHERE name LIKE '%backlog.sql'"],
  ['the backlog view is missing', 'DROP VIEW outbox.backlog'],
  ['only the grants have changed', "UPDATE outbox.migrations SET checksum = '' WHERE name LIKE '%rights.sql'"],
])("a migration rebuilds the backlog view's missing indexes when %s", async (_, change) => {
  const indexes = ['queue_age', 'queue_failed', 'queue_next']
  await rig.query(change)
  await rig.query(`ALTER TABLE outbox.queue ${indexes.map((name) => `DROP INDEX ${name}`).join(', ')}`)

  const context = newContext()
  const { applied, restored } = await migrate(context.database, context)
  expect(applied).not.toEqual([])
  expect(restored?.toSorted()).toEqual(indexes.map((name) => `index ${name}`))
  expect(await inspectSchema(context)).toEqual({ repairable: [], problems: [] })
})
