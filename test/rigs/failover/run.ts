// Fails over real databases and brokers under traffic, and checks what arrives: docs/contributing/chaos.md.
import { parseArgs } from 'node:util'
import { type RunTools, withTools } from '../../../scripts/support/cleanup.js'
import { getFailureMessage } from '../../../scripts/support/failure.js'
import { toResult } from '../../../scripts/support/results.js'
import { runScript, type ScriptResult } from '../../../scripts/support/script.js'
import { brokerScenarios } from './brokers/scenarios.js'
import { databaseScenarios } from './databases/scenarios.js'
import type { Scenario } from './scenario.js'

const scenarios: readonly Scenario[] = [...databaseScenarios, ...brokerScenarios]
const names = scenarios.map(({ name }) => name).join(', ')
const usage = `npm run failover -- [--only NAME]...\nNAME is a scenario or its first words: ${names}`

function selectScenarios(prefixes: readonly string[]): readonly Scenario[] {
  const matches = ({ name }: Scenario, prefix: string): boolean => `${name}-`.startsWith(`${prefix}-`)
  const unknownPrefix = prefixes.find((prefix) => !scenarios.some((scenario) => matches(scenario, prefix)))
  if (unknownPrefix !== undefined) {
    throw new Error(`--only is "${unknownPrefix}", but must be one of these names or its first words: ${names}`)
  }
  return scenarios.filter((scenario) => prefixes.length === 0 || prefixes.some((prefix) => matches(scenario, prefix)))
}

/** Runs a scenario and stops its servers. An error fails only this scenario. */
function runScenario(scenario: Scenario, tools: RunTools): Promise<ScriptResult> {
  const say = (line: string): void => tools.say(`${scenario.name}: ${line}`)
  say('starting')
  return withTools(scenario.name, (scenarioTools) => scenario.run({ ...scenarioTools, say })).catch(
    (error: unknown) => ({ lines: [], violations: [getFailureMessage(error)] }),
  )
}

await runScript('failover', async (tools) => {
  const { values } = parseArgs({ options: { only: { type: 'string', multiple: true }, help: { type: 'boolean' } } })
  if (values.help === true) {
    return { lines: [usage], violations: [] }
  }

  const results = new Map<string, ScriptResult>()
  for (const scenario of selectScenarios(values.only ?? [])) {
    results.set(scenario.name, await runScenario(scenario, tools))
  }

  return {
    lines: [...results].flatMap(([name, { lines, violations }]) => [
      `${violations.length === 0 ? 'passed' : 'FAILED'} ${name}`,
      ...lines.map((line) => `  ${line}`),
    ]),
    violations: [...results].flatMap(([name, { violations }]) => violations.map((line) => `${name}: ${line}`)),
    results: [...results].map(([name, { violations }]) => toResult(name, violations)),
  }
})
