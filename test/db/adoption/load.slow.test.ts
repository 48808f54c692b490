// Backfills pending rows without an index on the condition, alongside writers and a long-running transaction. The full
// check's `adoption` stage runs this with a million rows and prints the longest time a writer was blocked.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { startAdoptionRig } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on } = rig
const pendingRows = Number(process.env.OUTBOX_TEST_PENDING_ROWS ?? 2000)
const WRITERS = 4

it(
  'outbox adopt backfills every row once and in order without failing concurrent INSERTs',
  { timeout: 3_600_000 },
  async () => {
    await rig.createTable()
    if (rig.isMysql) {
      await admin.query(`SET cte_max_recursion_depth = ${pendingRows}`)
    }
    await admin.query(`INSERT INTO box (event_type, k, payload)
    WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${pendingRows})
    SELECT 'A', CONCAT('key-', n % 1000), CONCAT('{"n":', n, '}') FROM numbers`)

    let isRunning = true
    let longestMs = 0
    const writers = Array.from({ length: WRITERS }, async (_, key) => {
      const service = await rig.service()
      while (isRunning) {
        const startedMs = performance.now()
        await service.query(`INSERT INTO box (event_type, k, payload) VALUES ('A', 'key-${key}', '{}')`)
        longestMs = Math.max(longestMs, performance.now() - startedMs)
        await sleep(40)
      }
    })

    // One transaction is open when the trigger is installed and another when the backfill finishes. Each remains open
    // until the command backs off.
    const slowWriter = await rig.service()
    const openTransaction = async (): Promise<void> => {
      await slowWriter.query('BEGIN')
      await slowWriter.query(`INSERT INTO box (event_type, k, payload) VALUES ('A', 'slow', '{}')`)
    }

    await openTransaction()
    let isEnding = false
    const before = async (sql: string): Promise<void> => {
      if (isEnding || !sql.includes('AS released')) {
        return
      }
      isEnding = true
      await openTransaction()
    }

    const startedMs = performance.now()
    const request = { map: ['ordering_key=k'], pending: 'NOT sent', mark: 'sent = true' }

    await rig
      .adopt(request, { before, onWait: () => void slowWriter.query('COMMIT') })
      .finally(() => (isRunning = false))
    const seconds = (performance.now() - startedMs) / 1000
    await Promise.all(writers)
    await slowWriter.query('COMMIT')
    console.log(
      `moved ${pendingRows} rows in ${Math.round(seconds)} s; the longest INSERT took ${Math.round(longestMs)} ms`,
    )

    const sourceId = on(
      `CAST(CAST(e.headers AS json) ->> 'source-id' AS bigint)`,
      `CAST(e.headers ->> '$."source-id"' AS SIGNED)`,
    )
    const [found] =
      await admin.query(`SELECT COUNT(*) AS events, COUNT(DISTINCT id) AS ids, COUNT(CASE WHEN id <= previous THEN 1 END) AS late
    FROM (
      SELECT ${sourceId} AS id, LAG(${sourceId}) OVER (PARTITION BY e.ordering_key ORDER BY q.seq) AS previous
      FROM outbox.events e
      JOIN outbox.queue q ON q.event_id = e.id
    ) AS sent`)
    const [written] = await admin.query(
      'SELECT COUNT(*) AS events, COUNT(*) AS ids, COUNT(CASE WHEN NOT sent THEN 1 END) AS late FROM box',
    )
    expect(found).toEqual(written)
    expect(Number(found?.['late'])).toBe(0)
  },
)
