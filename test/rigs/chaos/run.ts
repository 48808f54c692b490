// Relays as separate processes on a local stack, with everything that may break breaking, and a ledger: docs/contributing/chaos.md.
//
//   npm run chaos -- [--seed S] [--seconds N] [--relays R] [--writers W] [--scenario name] [--runtime name] [--json]
import { randomInt } from 'node:crypto'
import { judge } from './oracles.js'
import { readChaosOptions, usage } from './options.js'
import { runChaos } from './rig.js'
import { runScript } from './script.js'
import { runWaiting } from './waiting/rig.js'
import { judgeWaiting } from './waiting/verdict.js'

await runScript('chaos', async (tools) => {
  const options = readChaosOptions(process.argv.slice(2), randomInt(1_000_000))
  if (options === undefined) return { lines: [usage()], violations: [] }
  const { scenario } = options
  const { figures, violations } =
    scenario === 'waiting'
      ? judgeWaiting(await runWaiting(options, tools))
      : judge(await runChaos({ ...options, scenario }, tools))
  const result = { seed: options.seed, seconds: options.seconds, ...figures }
  const table =
    options.output === 'text' ? Object.entries(result).map(([name, value]) => `${name.padEnd(16)} ${JSON.stringify(value)}`) : []
  return { lines: [...table, JSON.stringify(result)], violations }
})
