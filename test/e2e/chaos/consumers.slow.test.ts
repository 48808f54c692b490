import { expect, test } from 'vitest'
import { withTools } from '../../../scripts/support/cleanup.js'
import { judge } from '../../rigs/chaos/oracles.js'
import { runChaos } from '../../rigs/chaos/rig.js'

// Checks promise 23 with a short chaos run. The `chaos` stage adds MySQL and faults in all other components.

const seed = Number(process.env['OUTBOX_SEED'] ?? Date.now() % 1_000_000)

test(`each consumer applies every event once in key order or sends it to the DLQ (seed ${seed})`, async () => {
  const size = { seconds: 2, relays: 1, writers: 2 }
  const kind = { scenario: 'consumers', engine: 'postgres', runtime: 'lambda' } as const

  const evidence = await withTools('chaos', (tools) =>
    runChaos({ seed, ...size, ...kind, output: 'json', logFile: undefined }, { ...tools, say: () => undefined }),
  )

  expect(judge(evidence).violations).toEqual([])
})
