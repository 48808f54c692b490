import { describe, expect, it } from 'vitest'
import { readBaselines, sections } from '../rigs/releases/baseline/baseline.js'
import { findBrokenFacts } from '../rigs/releases/baseline/facts.js'

it.each(['sql', 'commands', 'configuration', 'telemetry'] as const)('the build keeps the released %s', async (section) => {
  const current = await sections[section](process.cwd())
  for (const { release, baseline } of readBaselines()) expect(findBrokenFacts(baseline[section], current), release).toEqual([])
})

describe('comparing with a baseline', () => {
  const released = { 'list --json': true, 'metric Age': 'Seconds', 'relays (minimum)': 1, 'relays (maximum)': 8 }

  it('accepts additions and wider ranges', () => {
    expect(findBrokenFacts(released, { ...released, pause: true, 'relays (minimum)': 0, 'relays (maximum)': 16 })).toEqual([])
  })

  it('reports removals, changes and narrower ranges', () => {
    expect(findBrokenFacts(released, { 'metric Age': 'Count', 'relays (minimum)': 2, 'relays (maximum)': 4 })).toEqual([
      'list --json: removed',
      'metric Age: changed from Seconds to Count',
      'relays (minimum): changed from 1 to 2',
      'relays (maximum): changed from 8 to 4',
    ])
  })
})
