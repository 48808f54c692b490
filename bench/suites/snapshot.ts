// Counts the buffers that a claim reads on PostgreSQL after many events were delivered while another session held a snapshot.
import { randomUUID } from 'node:crypto'
import { DESTINATION, RELEASE, startOutboxes, type Schema } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import type { Suite } from '../support/suite.js'

const CLAIM_ROWS = 200
const BACKLOG = 5000

interface Explained {
  readonly 'QUERY PLAN': readonly [{ readonly Plan: Readonly<Record<'Shared Hit Blocks' | 'Shared Read Blocks', number>> }]
}

export const suite: Suite = async (context) => {
  const { query, connect, write } = await startOutboxes('postgres', context)
  const claimBuffers = async (schema: Schema, pending = CLAIM_ROWS): Promise<number> => {
    await query(`DELETE FROM ${schema}.queue; DELETE FROM ${schema}.leases`)
    await write(schema, pending, 1000)
    const [explained] = await query<Explained>(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON)
      SELECT * FROM ${schema}.claim('${randomUUID()}', 'bench', '["${DESTINATION}"]', 0, ${CLAIM_ROWS}, 700000, 15000, 0)`)
    const [{ Plan: plan }] = explained!['QUERY PLAN']
    return plan['Shared Hit Blocks'] + plan['Shared Read Blocks']
  }
  // The first claim of a session also reads the catalogue.
  for (const schema of ['outbox', 'released'] as const) await claimBuffers(schema)
  const usual = await claimBuffers('outbox')

  await (
    await connect()
  )('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1')
  const count = context.size(300_000)
  for (const schema of ['outbox', 'released'] as const) await write(schema, count, 1000)
  const measure = `a claim after ${formatNumber(count)} events under a held snapshot`
  const common = { measure, unit: 'buffers', value: await claimBuffers('outbox') }
  return [
    { ...common, baseline: { name: 'no snapshot', value: usual } },
    { ...common, baseline: { name: RELEASE.name, value: await claimBuffers('released') } },
    {
      measure: `the same with a backlog of ${formatNumber(BACKLOG)}`,
      unit: 'buffers',
      value: await claimBuffers('outbox', BACKLOG),
      baseline: { name: RELEASE.name, value: await claimBuffers('released', BACKLOG) },
    },
  ]
}
