// Fails over real databases and brokers under traffic, and checks what arrives: docs/contributing/chaos.md.
import { writeFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { runScript } from '../chaos/script.js'
import { brokerScenarios } from './brokers/scenarios.js'
import { databaseScenarios } from './databases/scenarios.js'
import type { Scenario, ScenarioResult } from './scenario.js'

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
async function runScenario(scenario: Scenario, tools: RunTools): Promise<ScenarioResult> {
  const actions: (() => Promise<unknown>)[] = []
  const cleanUp = async (): Promise<void> => {
    while (actions.length > 0) {
      await actions.pop()!().catch(() => undefined)
    }
  }
  // Also clean up if the run is interrupted.
  tools.atEnd(cleanUp)

  const say = (line: string): void => tools.say(`${scenario.name}: ${line}`)
  say('starting')
  try {
    return await scenario.run({ atEnd: (action) => actions.push(action), say })
  } catch (error) {
    return { lines: [], violations: [error instanceof Error ? error.message : String(error)] }
  } finally {
    await cleanUp()
  }
}

/** Writes the results in Vitest's JSON format so that CI counts each scenario as a test. */
async function writeReport(file: string, results: ReadonlyMap<string, ScenarioResult>): Promise<void> {
  const assertionResults = [...results].map(([fullName, { violations }]) => ({
    fullName,
    status: violations.length === 0 ? 'passed' : 'failed',
    failureMessages: violations,
  }))
  const numPassedTests = assertionResults.filter(({ status }) => status === 'passed').length
  const testResults = [{ name: fileURLToPath(import.meta.url), assertionResults }]
  await writeFile(file, JSON.stringify({ numPassedTests, testResults }))
}

await runScript('failover', async (tools) => {
  const { values } = parseArgs({ options: { only: { type: 'string', multiple: true }, help: { type: 'boolean' } } })
  if (values.help === true) {
    return { lines: [usage], violations: [] }
  }

  const results = new Map<string, ScenarioResult>()
  for (const scenario of selectScenarios(values.only ?? [])) {
    results.set(scenario.name, await runScenario(scenario, tools))
  }

  const reportFile = process.env['OUTBOX_TEST_RESULTS']
  if (reportFile !== undefined) {
    await writeReport(reportFile, results)
  }

  return {
    lines: [...results].flatMap(([name, { lines, violations }]) => [
      `${violations.length === 0 ? 'passed' : 'FAILED'} ${name}`,
      ...lines.map((line) => `  ${line}`),
    ]),
    violations: [...results].flatMap(([name, { violations }]) => violations.map((line) => `${name}: ${line}`)),
  }
})
