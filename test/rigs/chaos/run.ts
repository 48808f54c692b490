// Runs relays on a local stack, injects faults, and judges what arrives: docs/contributing/chaos.md.
import { randomInt } from 'node:crypto'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { runScript } from '../../../scripts/support/script.js'
import { runErasure } from './erasure/rig.js'
import { judge, type Verdict } from './oracles.js'
import { readChaosOptions, usage } from './options.js'
import { runChaos } from './rig.js'
import { runSnapshot } from './snapshot/rig.js'

async function run(
  { scenario, ...options }: NonNullable<ReturnType<typeof readChaosOptions>>,
  tools: RunTools,
): Promise<Verdict> {
  if (scenario === 'snapshot') {
    return runSnapshot(options, tools)
  }
  if (scenario === 'erasure') {
    return runErasure(options, tools)
  }
  return judge(await runChaos({ ...options, scenario }, tools))
}

await runScript('chaos', async (tools) => {
  const options = readChaosOptions(process.argv.slice(2), randomInt(1_000_000))
  if (options === undefined) {
    return { lines: [usage()], violations: [] }
  }
  const { figures, violations } = await run(options, tools)
  const result = { seed: options.seed, seconds: options.seconds, ...figures }
  const table =
    options.output === 'text'
      ? Object.entries(result).map(([name, value]) => `${name.padEnd(16)} ${JSON.stringify(value)}`)
      : []
  return { lines: [...table, JSON.stringify(result)], violations }
})
