import { describe, expect, it } from 'vitest'
import { CheckRunner, isSuccessful, type Probe } from '../../../scripts/account-check/runner.js'

const passing: Probe = { expected: 'a pass', run: () => Promise.resolve('it passed') }
const failing: Probe = { expected: 'a pass', run: () => Promise.reject(new Error('it broke')) }
const dependent: Probe = { ...passing, requires: 'a deployed stack' }

async function runChecks(checks: Probe[][], signal?: AbortSignal) {
  const runner = new CheckRunner(() => undefined, signal)
  const outcomes = []
  for (const probes of checks) {
    outcomes.push((await runner.run({ name: 'Check', minutes: 1, probes })).outcome)
  }
  return outcomes
}

describe('CheckRunner', () => {
  it('runs a check whose prerequisite was provided by a check that failed afterward', async () => {
    const outcomes = await runChecks([[{ ...passing, provides: 'a deployed stack' }, failing], [dependent]])

    expect(outcomes).toEqual(['Failed', 'Passed'])
  })

  it('skips only the checks whose prerequisite failed', async () => {
    const outcomes = await runChecks([[{ ...failing, provides: 'a deployed stack' }], [passing, dependent], [passing]])

    expect(outcomes).toEqual(['Failed', 'Not run', 'Passed'])
  })

  it("prints a measurement's results and doesn't fail if one is missing", async () => {
    const lines: string[] = []
    const runner = new CheckRunner((line) => lines.push(line))

    const result = await runner.run({ name: 'Timings', minutes: 1, isMeasurement: true, probes: [failing, passing] })

    expect(result.outcome).toBe('Not measured')
    expect(result.observations[0]?.seen).toBe('it broke')
    expect(isSuccessful(result)).toBe(true)
    expect(lines).toContain('it passed')
  })

  it('reports an interrupted check and the later ones as not run', async () => {
    const interruption = new AbortController()
    const interrupted: Probe = {
      ...failing,
      run(noteDifference) {
        interruption.abort()
        return failing.run(noteDifference)
      },
    }

    const outcomes = await runChecks([[passing], [interrupted], [passing]], interruption.signal)

    expect(outcomes).toEqual(['Passed', 'Not run', 'Not run'])
  })
})
