import { expect, test } from 'vitest'
import { startPlanRig } from '../support/database/plan-rig.js'
import { operatorRows } from '../support/growth/operator-rows.js'
import { relayRows } from '../support/growth/relay-rows.js'
import type { GrowthRow, Work } from '../support/growth/row.js'
import { steadyStateRows } from '../support/growth/steady-state-rows.js'

// Each scenario creates a backlog at two sizes and compares the server's read counts instead of timings.

const rig = await startPlanRig('growth')
const rows = [...relayRows, ...operatorRows, ...steadyStateRows].filter(
  ({ inCi }) => inCi === true || process.env['OUTBOX_ALL_SHAPES'] === '1',
)

/** At ten times the size, quadratic work would be a hundred times as much. */
const allowedGrowth = { bounded: 1.5, linear: 20 }

async function measureWork(row: GrowthRow, size: number): Promise<Work> {
  await rig.empty()
  await rig.session.query('DELETE FROM outbox.key_floors')
  await rig.session.query(`DELETE FROM outbox.destinations WHERE name <> ''`)
  await rig.session.query(`INSERT INTO outbox.destinations (name) VALUES ('q'), ('other')`)

  // An incident fills the queue faster than statistics are updated, so they describe an empty queue.
  await rig.analyze()
  return row.play(rig, size)
}

test.each(rows.map((row) => [row.name, row] as const))(
  '%s stays within its read limits at ten times the backlog',
  async (_, row) => {
    const small = await measureWork(row, row.size)
    const large = await measureWork(row, 10 * row.size)

    const listNames = ({ bounded, linear }: Work) => Object.keys({ ...bounded, ...linear })
    expect(listNames(small), 'the row must measure something').not.toEqual([])
    expect(listNames(large)).toEqual(listNames(small))

    for (const kind of ['bounded', 'linear'] as const) {
      for (const [name, reads] of Object.entries(small[kind] ?? {})) {
        const maxReads = Math.max(row.window?.[rig.engine] ?? 0, allowedGrowth[kind] * reads)
        expect
          .soft(large[kind]?.[name], `${name}, which read ${reads} of the smaller backlog`)
          .toBeLessThanOrEqual(maxReads)
      }
    }
  },
)
