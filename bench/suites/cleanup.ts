// Measures how fast cleanup deletes delivered events, with an empty queue and with a large backlog.
import { openDatabase } from '../../src/db/open-database.js'
import { cleanupSettings } from '../../src/config/settings.js'
import { createOutboxStore } from '../../src/store/relay/outbox-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { DESTINATION, buildSeriesSql } from '../../test/support/load/workload.js'
import { engineTitles, startOutboxes } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import { interleave, ratePerSecond, type Result, type Suite, type SuiteContext } from '../support/suite.js'

export const suite: Suite = async (context) => {
  const results: Result[] = []
  const pending = context.size(500_000)
  for (const engine of ['postgres', 'mysql'] as const) {
    const { alone, beside } = await interleave(context, {
      alone: await prepare(engine, 0, context),
      beside: await prepare(engine, pending, context),
    })
    results.push({
      measure: `${engineTitles[engine]}, cleanup beside ${formatNumber(pending)} pending events`,
      unit: 'events/s',
      value: beside,
      baseline: { name: 'none pending', value: alone },
      target: { atLeast: 0.6 },
    })
  }
  return results
}

/** Starts a server with delivered events for all rounds. Returns a function that deletes one round's events. */
async function prepare(engine: EngineName, pending: number, context: SuiteContext): Promise<() => Promise<number>> {
  const { url, query, write } = await startOutboxes(engine, context)
  const count = context.size(10_000)

  await write('outbox', count * context.rounds, 1000)
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts)
    SELECT event_id, destination, due_at - INTERVAL '1' DAY, 'delivered', 1
    FROM outbox.queue`)
  await query('TRUNCATE outbox.queue')

  // Omit the pending events themselves because cleanup only reads their queue rows.
  if (pending > 0) {
    await query(`INSERT INTO outbox.queue (seq, event_id, destination, due_at, next_at, skips, bytes)
      SELECT n, ${engine === 'mysql' ? 'UUID()' : 'gen_random_uuid()'}, '${DESTINATION}', NOW(), NOW(), FALSE, 1300
      FROM ${buildSeriesSql(engine, pending)}`)
  }

  const database = openDatabase({ kind: 'direct', url })
  context.atEnd(() => database.close())
  const store = createOutboxStore(database, { schema: 'outbox' })

  return () =>
    ratePerSecond(count, async () => {
      for (let remaining = count; remaining > 0;) {
        const maxRows = Math.min(remaining, cleanupSettings.cleanupRows.default ?? remaining)
        const { deleted } = await store.cleanupBatch({ retentionSeconds: 60, maxRows, from: null })
        if (deleted === 0) {
          throw new Error(`cleanup left ${remaining} events`)
        }
        remaining -= deleted
      }
    })
}
