import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { deadlineAfter } from '../../src/platform/deadline.js'
import { parseDatabaseUrl } from '../../src/db/direct/url.js'
import { openDatabase } from '../../src/db/open-database.js'
import { systemClock } from '../../src/platform/system-clock.js'
import { inspectSchema } from '../../src/store/migrate/inspect.js'
import { migrate } from '../../src/store/migrate/migrator.js'
import { mysqlRoutines } from '../../src/store/shared/generated.js'
import { configure } from '../../src/store/routing/configure.js'
import { createOutboxStore } from '../../src/store/relay/outbox-store.js'
import { writingOn } from '../../src/store/writing.js'
import { claimRequest, describeOutboxStore } from '../db/contracts/store-contract.js'
import { openThroughProxy, run } from '../support/database/direct.js'
import { released } from '../upgrade/support/released.js'

export const buildMigrationOptions = (schema: string) => ({
  schema,
  clock: systemClock,
  deadline: deadlineAfter(systemClock, 240_000),
})

const routing = { destinations: ['queue', 'bus'], routes: [{ eventType: '*', to: 'queue' }] }

/**
 * Runs the migrator and the store's contract over a direct connection, in the schemas `billing` and `upgraded`.
 * `runScript` runs a printed migration as the same user.
 */
export function describeDirectStore(name: string, url: string, runScript: (sql: string) => Promise<unknown>): void {
  const { engine } = parseDatabaseUrl(url)
  const database = openDatabase({ kind: 'direct', url })

  describe(name, () => {
    beforeAll(async () => {
      await Promise.all([
        migrate(database, buildMigrationOptions('billing')),
        migrate(database, buildMigrationOptions('billing')),
      ])
    })
    afterAll(() => database.close())

    describeOutboxStore(name, {
      store: createOutboxStore(database, { schema: 'billing' }),
      async write(events) {
        await writingOn[engine].insertEvents(
          async (statement) => (await database.execute(statement)).rows,
          events,
          'billing',
        )
      },
      async empty() {
        for (const table of ['queue', 'receipts', 'leases', 'events']) {
          await run(database, `DELETE FROM billing.${table}`)
        }
        await run(database, `DELETE FROM billing.destinations WHERE name <> ''`)
        await configure(database, 'billing', routing)
      },
      async letTimePass() {
        const [expire, now] =
          engine === 'mysql'
            ? [`CALL billing.${mysqlRoutines.expire_leases}('["queue", "bus"]')`, 'UTC_TIMESTAMP(3)']
            : ['SELECT billing.expire_leases(name) FROM billing.destinations', 'now()']

        await run(database, 'UPDATE billing.leases SET until = taken_at')
        await run(database, expire)
        await run(database, `UPDATE billing.destinations SET paused_until = '1970-01-01'`)
        await run(database, `UPDATE billing.queue SET next_at = ${now} WHERE next_at IS NOT NULL`)
      },
    })

    test('keeps a pending event claimable after an upgrade from release 0.1.0 in which a database response is lost', async () => {
      const payload = '{"text": "Grüße 😀"}'
      await runScript(released.schemaSql({ schema: 'upgraded', engine }))
      await run(database, `INSERT INTO upgraded.events (event_type, payload) VALUES ('Old', '${payload}')`)
      const proxiedConnection = await openThroughProxy(url)
      proxiedConnection.proxy.dropReply('CREATE TABLE')

      expect((await migrate(proxiedConnection.database, buildMigrationOptions('upgraded'))).applied).toContain(
        '0004-key-locks.sql',
      )
      expect(await inspectSchema({ database, ...buildMigrationOptions('upgraded') })).toEqual({
        repairable: [],
        problems: [],
      })

      await configure(database, 'upgraded', routing)
      const store = createOutboxStore(database, { schema: 'upgraded' })
      await expect.poll(() => store.claim(claimRequest())).toMatchObject([{ events: [{ payload }] }])
    })
  })
}
