import { describe, expect, it } from 'vitest'
import { faultClassByCode } from '../../rigs/chaos/faults.js'
import { planOperations, buildChaosPayload } from '../../rigs/chaos/operations.js'
import { scenarioNames, scenarios } from '../../rigs/chaos/scenarios.js'
import { buildChaosSchedule } from '../../rigs/chaos/schedule.js'

const options = { seed: 7, seconds: 60, relays: 4, writers: 8, scenario: 'mixed', runtime: 'lambda' } as const

describe("the chaos test's random seed", () => {
  it("determines the fault schedule and the writers' operations", () => {
    expect(buildChaosSchedule(options)).toEqual(buildChaosSchedule(options))
    expect(planOperations(options, 0)).toEqual(planOperations(options, 0))
    expect(buildChaosSchedule({ ...options, seed: 8 })).not.toEqual(buildChaosSchedule(options))
    expect(planOperations({ ...options, seed: 8 }, 0)).not.toEqual(planOperations(options, 0))
    expect(planOperations(options, 1)).not.toEqual(planOperations(options, 0))
  })

  it('gives each scenario a subset of the "mixed" scenario\'s faults', () => {
    const mixed = buildChaosSchedule(options)

    for (const scenario of scenarioNames) {
      const { phases, faults, operators } = buildChaosSchedule({ ...options, scenario })
      expect(mixed.faults).toEqual(expect.arrayContaining([...faults]))
      expect([mixed.operators, []]).toContainEqual(operators)
      phases.forEach((phase, index) => {
        expect(mixed.phases[index]?.atMs).toBe(phase.atMs)
        expect(mixed.phases[index]?.rules).toEqual(expect.arrayContaining([...phase.rules]))
      })
    }
  })
})

describe("the chaos test's fault schedule", () => {
  const buildLongSchedule = () => buildChaosSchedule({ ...options, seconds: 600, relays: 16 })

  it('injects errors, latency, resets, throttling and lost responses into all four AWS services', () => {
    const { phases } = buildLongSchedule()
    const kinds = (service: string) =>
      new Set(
        phases.flatMap(({ rules }) => rules.filter((rule) => rule.service === service).map(({ fault }) => fault.kind)),
      )
    const requestFaults = ['drop-reply', 'error', 'latency', 'reset', 'throttle']
    const entryFaults = ['entry-error', 'entry-missing']

    for (const service of ['sqs', 'sns', 'events']) {
      expect([...kinds(service)].sort()).toEqual([...requestFaults, ...entryFaults].sort())
    }
    expect([...kinds('rds-data')].sort()).toEqual([...requestFaults, 'resuming'].sort())
  })

  it('includes relay kills, freezes, timeouts, deployments and database crashes', () => {
    const { faults } = buildLongSchedule()

    expect(new Set(faults.map(({ kind }) => kind))).toEqual(
      new Set(['kill', 'freeze', 'timeout', 'deploy', 'kill-all', 'crash-database']),
    )
  })

  it('includes the send, redrive, release, reroute, discard, acknowledge and replay actions', () => {
    const { operators } = buildLongSchedule()

    expect(new Set(operators.map(({ action }) => action))).toEqual(
      new Set(['send', 'redrive', 'release', 'reroute', 'discard', 'acknowledge', 'replay']),
    )
  })

  it('includes both accurate and heavily skewed clocks', () => {
    const { clockShiftsMs } = buildLongSchedule()

    expect(clockShiftsMs.some((shift) => Math.abs(shift) > 3_600_000)).toBe(true)
    expect(clockShiftsMs).toContain(0)
  })

  it.each(['mixed', 'database', 'processes'] as const)(
    'includes every process and database fault of the %s scenario even in a 10 s run',
    (scenario) => {
      const { faults } = buildChaosSchedule({ ...options, seconds: 10, scenario })
      const { processes, databaseCrashes } = scenarios[scenario]
      const expected = [
        ...(processes ? ['kill', 'freeze', 'timeout', 'deploy', 'kill-all'] : []),
        ...(databaseCrashes ? ['crash-database'] : []),
      ]

      expect(new Set(faults.map(({ kind }) => kind))).toEqual(new Set(expected))
    },
  )

  it.each(['process', 'both'] as const)('includes socket faults for the %s runtime even in a 6 s run', (runtime) => {
    const kinds = buildChaosSchedule({ ...options, seconds: 6, scenario: 'database', runtime }).faults.map(
      ({ kind }) => kind,
    )

    expect(new Set(kinds)).toEqual(new Set(['crash-database', 'cut-sockets', 'hang-sockets', 'drop-reply']))
  })

  it('injects only batch entry error codes that the post-run checks can classify (faultClassByCode)', () => {
    const codes = buildChaosSchedule({ ...options, seconds: 600 }).phases.flatMap(({ rules }) =>
      rules.flatMap(({ fault }) => (fault.kind === 'entry-error' ? [fault.code] : [])),
    )

    expect(codes.filter((code) => faultClassByCode[code] === undefined)).toEqual([])
  })
})

describe("the chaos test's simulated writers", () => {
  const operations = Array.from({ length: 8 }, (_, writer) => planOperations({ seed: 7, seconds: 600 }, writer)).flat()
  const events = operations.flatMap((operation) => operation.events)

  it('commit and roll back using the library or plain SQL, including long or idempotent transactions', () => {
    for (const by of ['writer', 'sql'] as const) {
      for (const end of ['commit', 'rollback'] as const) {
        expect(operations.some((operation) => operation.by === by && operation.end === end)).toBe(true)
      }
    }
    expect(operations.some(({ holdMs }) => holdMs > 5_000)).toBe(true)
    expect(operations.some(({ idempotent }) => idempotent)).toBe(true)
  })

  it('write to every destination, including fan-out events', () => {
    expect(new Set(events.map(({ destination }) => destination))).toEqual(
      new Set(['queue', 'fifo', 'topic', 'bus', null]),
    )
    expect(events.some(({ eventType }) => eventType === 'FannedOut')).toBe(true)
  })

  it('write events with and without an ordering key', () => {
    expect(new Set(events.map(({ key }) => key === null))).toEqual(new Set([true, false]))
  })

  it('write payloads that range from tiny to oversized', () => {
    const bytes = events.map((event) => Buffer.byteLength(buildChaosPayload(event, 1, 1)))

    expect(Math.min(...bytes)).toBeLessThan(100)
    expect(bytes.some((count) => count > 900_000 && count < 1_000_000)).toBe(true)
    expect(bytes.some((count) => count > 1_048_576)).toBe(true)
  })

  it('write timestamps from skewed clocks', () => {
    expect(events.some(({ createdOffMs }) => (createdOffMs ?? 0) > 36_000_000)).toBe(true)
    expect(events.some(({ availableInMs }) => (availableInMs ?? 0) < -3_600_000)).toBe(true)
  })
})
