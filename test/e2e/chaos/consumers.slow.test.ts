import { expect, test } from 'vitest'
import { withTools } from '../../../bench/support/run.js'
import { judge } from '../../rigs/chaos/oracles.js'
import { runChaos } from '../../rigs/chaos/rig.js'

// Promise 23, in a short run of the chaos rig. The stage `chaos` adds the faults of all other parts, and MySQL.

const seed = Number(process.env['OUTBOX_SEED'] ?? Date.now() % 1_000_000)

test(`each event takes effect once at each consumer, in key order, or is a dead letter (seed ${seed})`, async () => {
  const size = { seconds: 2, relays: 1, writers: 2 }
  const kind = { scenario: 'consumers', engine: 'postgres', runtime: 'lambda' } as const
  const evidence = await withTools('chaos', (tools) =>
    runChaos({ seed, ...size, ...kind, output: 'json', logFile: undefined }, { ...tools, say: () => undefined }),
  )
  expect(judge(evidence).violations).toEqual([])
})
