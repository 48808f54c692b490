import { describe, expect, it } from 'vitest'
import { ZodError } from 'zod'
import { Faults, type FaultSubject } from '../../../src/local/faults/faults.js'
import type { FaultSetting } from '../../../src/local/faults/rules.js'

const batch = (...texts: string[]): FaultSubject => ({
  service: 'sqs',
  operation: 'SendMessageBatch',
  entries: texts.map((text) => ({ resource: 'fifo.fifo', text })),
  takes: 'batch',
})
const statement = (text: string): FaultSubject => ({
  service: 'rds-data',
  operation: 'ExecuteStatement',
  entries: [{ resource: '', text }],
  takes: 'none',
})

function createFaults(setting: FaultSetting, nowMs: () => number = () => 0): Faults {
  const faults = new Faults((name) => (name === 'fifo' ? 'fifo.fifo' : name), nowMs)
  faults.set(setting)
  return faults
}

describe('fault injection in the local stack', () => {
  it('a rule with rate 0.5 affects about half of the requests, chosen by the seed', () => {
    const rule = { service: 'sqs', rate: 0.5, fault: { kind: 'reset' } } as const
    const sampleHits = (seed: number) => {
      const faults = createFaults({ seed, rules: [rule] })
      return Array.from({ length: 64 }, () => faults.plan(batch('a')).refusal === 'reset')
    }

    expect(sampleHits(7)).toEqual(sampleHits(7))
    expect(sampleHits(7)).not.toEqual(sampleHits(8))
    expect(sampleHits(7).filter(Boolean).length).toBeGreaterThan(16)
    expect(sampleHits(7).filter(Boolean).length).toBeLessThan(48)
  })

  it('an entry-missing rule applies its rate to each batch entry independently', () => {
    const faults = createFaults({ seed: 3, rules: [{ service: 'sqs', rate: 0.5, fault: { kind: 'entry-missing' } }] })
    const sizes = Array.from({ length: 20 }, () => faults.plan(batch('a', 'b', 'c', 'd', 'e', 'f')).decisions.size)

    expect(new Set(sizes).size).toBeGreaterThan(2)
  })

  it('a rule with times: 3 affects only the first three batch entries', () => {
    const faults = createFaults({ rules: [{ service: 'sqs', times: 3, fault: { kind: 'entry-error', code: 'X' } }] })

    expect(faults.plan(batch('a', 'b')).decisions.size).toBe(2)
    expect(faults.plan(batch('a', 'b')).decisions.size).toBe(1)
    expect(faults.plan(batch('a', 'b')).decisions.size).toBe(0)
    expect(faults.get().rules[0]).toMatchObject({ hits: 3, times: 3, rate: 1 })
  })

  it('a rule affects only entries that match its service, operation, destination and text', () => {
    const faults = createFaults({
      rules: [
        {
          service: 'sqs',
          operation: 'SendMessageBatch',
          destination: 'fifo',
          match: 'poison',
          fault: { kind: 'swallow' },
        },
      ],
    })

    expect([...faults.plan(batch('fine', 'a poison pill')).decisions]).toEqual([[1, { kind: 'swallow' }]])
    expect(faults.plan({ ...batch('poison'), operation: 'SendMessage' }).decisions.size).toBe(0)
    expect(faults.plan({ ...batch('poison'), service: 'sns' }).decisions.size).toBe(0)
    expect(faults.plan({ ...batch('poison'), entries: [{ resource: 'queue', text: 'poison' }] }).decisions.size).toBe(0)
    expect(faults.get().rules[0]!.hits).toBe(1)
  })

  it('a throttled request is a hit for throttle and latency rules but not for entry-missing or reset rules', () => {
    const faults = createFaults({
      rules: [
        { service: 'sqs', fault: { kind: 'entry-missing' } },
        { service: 'sqs', fault: { kind: 'latency', ms: 20 } },
        { service: 'sqs', fault: { kind: 'throttle' } },
        { service: 'sqs', fault: { kind: 'reset' } },
      ],
    })

    expect(faults.plan(batch('a'))).toMatchObject({
      latencyMs: 20,
      refusal: { name: 'RequestThrottled' },
      dropReply: false,
    })
    expect(faults.get().rules.map(({ hits }) => hits)).toEqual([0, 1, 1, 0])
  })

  it('an entry-missing rule does not apply to SendMessage or ReceiveMessage', () => {
    const rules = [
      { service: 'sqs', fault: { kind: 'entry-missing' } } as const,
      { service: 'sqs', fault: { kind: 'swallow' } } as const,
    ]
    const faults = createFaults({ rules })

    expect([...faults.plan({ ...batch('a'), operation: 'SendMessage', takes: 'single' }).decisions]).toEqual([
      [0, { kind: 'swallow' }],
    ])
    expect(faults.plan({ ...batch('a'), operation: 'ReceiveMessage', takes: 'none' }).decisions.size).toBe(0)
  })

  it('a 20 s "resuming" rule rejects Data API calls for only 20 s after the first call', () => {
    let nowMs = 1000
    const faults = createFaults(
      { rules: [{ service: 'rds-data', fault: { kind: 'resuming', seconds: 20 } }] },
      () => nowMs,
    )
    const isRejected = () => faults.plan(statement('select 1')).refusal !== undefined
    nowMs = 50_000

    expect(isRejected()).toBe(true)

    nowMs = 69_999
    expect(isRejected()).toBe(true)

    nowMs = 70_000
    expect(isRejected()).toBe(false)

    nowMs = 900_000
    expect(isRejected()).toBe(false)
    expect(faults.get().rules[0]!.hits).toBe(1)
  })

  it('setting the rules again resets their hit counts', () => {
    const faults = createFaults({ rules: [{ service: 'sqs', fault: { kind: 'reset' } }] })

    faults.plan(batch('a'))
    faults.set({ rules: [{ service: 'sqs', fault: { kind: 'reset' } }] })

    expect(faults.get().rules[0]!.hits).toBe(0)
  })

  it('no fault is injected after clear()', () => {
    const faults = createFaults({ rules: [{ service: 'sqs', fault: { kind: 'reset' } }] })

    faults.clear()

    expect(faults.plan(batch('a')).refusal).toBeUndefined()
  })

  it.each<[string, unknown]>([
    ['an unknown service', { service: 's3', fault: { kind: 'reset' } }],
    ['an unknown kind', { service: 'sqs', fault: { kind: 'explode' } }],
    ['a rate above 1', { service: 'sqs', rate: 1.5, fault: { kind: 'reset' } }],
    ['a field that does not exist', { service: 'sqs', oparation: 'SendMessage', fault: { kind: 'reset' } }],
    ['a database resuming fault for SQS', { service: 'sqs', fault: { kind: 'resuming', seconds: 1 } }],
    ['a batch entry fault for the Data API', { service: 'rds-data', fault: { kind: 'swallow' } }],
    ['a destination filter for the Data API', { service: 'rds-data', destination: 'queue', fault: { kind: 'reset' } }],
  ])('a rule with %s is rejected', (_what, rule) => {
    expect(() => createFaults({ rules: [rule] } as FaultSetting)).toThrow(ZodError)
  })
})
