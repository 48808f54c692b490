// Measures the CPU time of each interface that users meet, beside a plain baseline or, with --against, another build.
// It uses the built package, so run `npm run prepare` first.
import { withTools } from '../../scripts/support/cleanup.js'
import { Comparisons } from '../support/interfaces/comparisons.js'
import { compareLibraries } from '../support/interfaces/libraries.js'
import { compareCommands, compareStartUps } from '../support/interfaces/processes.js'
import { startStack } from '../support/interfaces/stack.js'
import type { Suite } from '../support/suite.js'

export const suite: Suite = async (context) => {
  const comparisons = new Comparisons(context)

  for (const engine of ['postgres', 'mysql'] as const) {
    // Each stack stops before the next one starts.
    await withTools('interfaces', async (tools) => {
      const stack = await startStack(engine, tools)
      await compareLibraries(stack, comparisons, { ...context, ...tools })
      await compareCommands(stack, comparisons, context)
    })
  }

  await compareStartUps(comparisons)
  return comparisons.results
}
