// Compares the relay with other Node.js libraries by draining a PostgreSQL backlog into a sink with no latency.
import { PAYLOAD } from '../../test/support/load/workload.js'
import { measureDrainRate, loadPeers, createRelayContestant, type OpenContestant } from '../support/contestants.js'
import { startOutboxes } from '../support/outboxes.js'
import { interleave, type Result, type Suite } from '../support/suite.js'

/** If a contestant hasn't finished after this long, its rate is based on the events delivered so far. */
const SAMPLE_MS = 3000

export const suite: Suite = async (context) => {
  const peers = await loadPeers()
  const outboxes = await startOutboxes('postgres', context)
  const count = context.size(20_000)

  const drain = (open: OpenContestant, keys: number) => async (): Promise<number> => {
    const contestant = await open({ ...outboxes, payload: PAYLOAD, keys })
    await contestant.write(count)
    await outboxes.query('ANALYZE')
    return measureDrainRate(contestant, count, SAMPLE_MS)
  }

  const withoutKeys = {
    ours: drain(createRelayContestant('outbox'), 0),
    'pg-boss': drain(peers.pgBoss, 0),
    'graphile-worker': drain(peers.graphileWorker, 0),
  }

  // This round warms up Node.js and the server's files.
  for (const run of Object.values(withoutKeys)) {
    await run()
  }

  const unkeyed = await interleave(context, withoutKeys)
  const keyed = await interleave(context, {
    ours: drain(createRelayContestant('outbox'), 1000),
    'pg-boss': drain(peers.pgBoss, 1000),
    'graphile-worker': drain(peers.graphileWorker, 1000),
    'pg-transactional-outbox': drain(peers.pgTransactionalOutbox, 1000),
  })
  return [...compare('direct, no keys', unkeyed, 1.2), ...compare('direct, 1,000 keys in order', keyed, 2.5)]
}

/** The target applies to the fastest peer. */
function compare(
  measure: string,
  { ours, ...peers }: { ours: number } & Record<string, number>,
  atLeast: number,
): Result[] {
  return Object.entries(peers)
    .sort(([, a], [, b]) => b - a)
    .map(([name, value], rank) => ({
      measure,
      unit: 'events/s',
      value: ours,
      baseline: { name, value, isPeer: true },
      target: rank === 0 ? { atLeast } : undefined,
    }))
}
