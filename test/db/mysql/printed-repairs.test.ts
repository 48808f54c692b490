import { beforeEach, expect, test } from 'vitest'
import { columnChecksStatement } from '../../../src/store/mysql/column-checks.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('printed_repairs')

beforeEach(async () => {
  await rig.reset(['queue'], [{ eventType: '*', to: 'queue' }])
  await rig.query('ALTER TABLE outbox.events DEFAULT COLLATE utf8mb4_0900_ai_ci')
})

async function readPrintedRepair(drift: string): Promise<string> {
  await rig.query(`ALTER TABLE outbox.events ${drift}`)
  const { out, err } = await runOnDatabase(rig.url, ['migrate'])
  return /ALTER TABLE \S+ \w+ COLUMN aggregate_type .*$/m.exec(out + err)?.[0] ?? `nothing in ${out}${err}`
}

// A narrower column silently truncates long values without strict mode, and the table's default collation ignores case.
test.each([
  ['a changed column', () => readPrintedRepair('MODIFY aggregate_type VARCHAR(20) COLLATE utf8mb4_0900_bin')],
  ['a missing column', () => readPrintedRepair('DROP COLUMN aggregate_type')],
  ['narrow columns', () => Promise.resolve(columnChecksStatement('outbox'))],
])('the printed repair for %s keeps different values different', async (_, readRepair) => {
  await rig.query(await readRepair())

  const columns = await rig.query(`SELECT column_type AS type, collation_name AS collation
    FROM information_schema.columns
    WHERE table_schema = 'outbox' AND table_name = 'events' AND column_name = 'aggregate_type'`)
  expect(columns).toEqual([{ type: 'varchar(256)', collation: 'utf8mb4_0900_bin' }])
})
