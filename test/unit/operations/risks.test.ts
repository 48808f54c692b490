import { describe, expect, test } from 'vitest'
import { findReplayRisk, type Selection } from '../../../src/operations/actions/risks.js'
import type { DeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import type { Diagnostic } from '../../../src/operations/diagnostics/diagnostic.js'
import type { HealthResult } from '../../../src/operations/diagnostics/health.js'
import { diagnoseFailed, diagnoseRetrying } from '../../../src/operations/diagnostics/rejections.js'
import { describeHealth } from '../../../src/operations/format/health-checks.js'
import { findDiagnosticRisk } from '../../../src/operations/format/risk-text.js'
import type { Cause } from '../../../src/store/monitor/causes.js'

const QUEUE = 'https://sqs.eu-central-1.amazonaws.com/111122223333/orders'
const TOPIC = 'arn:aws:sns:eu-central-1:111122223333:orders'
const BUS = 'arn:aws:events:eu-central-1:111122223333:event-bus/orders'
const WITHOUT_KEYS = { keyRange: ['', ''] } as const

const baseCause: Cause = {
  destination: 'orders',
  failed: false,
  suspected: false,
  errorCode: 'InternalError',
  error: 'rejected',
  events: 2,
  behind: 0,
  keysBehind: 0,
  oldestMs: 0,
  id: '0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d',
  orderingKey: null,
  crashes: 0,
  typeRange: ['', ''],
  keyRange: ['k', 'k'],
}

interface Problem {
  readonly diagnostic: Diagnostic
  readonly target: string
  readonly cause: Cause
}

function rejection(changes: Partial<Cause>, target = QUEUE): Problem {
  const cause = { ...baseCause, ...changes }
  const diagnostic = cause.failed
    ? diagnoseFailed(cause, { failed: cause, target, contrast: null })
    : diagnoseRetrying(cause, { pending: cause, target, contrast: null }, { isOverdue: true })
  return { diagnostic, target, cause }
}

function finding(cause: Diagnostic['cause'], fields: object = {}, target = QUEUE): Problem {
  const diagnostic = { cause, destination: 'orders', heals: false, affected: null, actions: [], ...fields }
  return { diagnostic: diagnostic as Diagnostic, target, cause: baseCause }
}

function findRisk({ diagnostic, target, cause }: Problem): string | null {
  const destinations = ['orders', 'bus'].map((destination) => ({ destination, target, configured: true }))
  const state = { destinations, causes: [cause], pauses: [{ destination: 'paused' }] }
  return findDiagnosticRisk(diagnostic, state as unknown as DeliveryState)
}

describe('the advice in outbox status', () => {
  const misspelled = finding('destination-not-configured', { actions: [{ action: 'reroute', filter: { to: 'bus' } }] })
  const hotKey = { bottleneck: { kind: 'hot-key' } }
  const invalid = { failed: true, errorCode: 'TooLarge' }
  const badHeader = { failed: true, error: 'not allowed in the mapped header "tenant"' }

  test.each<[string, Problem, RegExp]>([
    ['a hot key', finding('backlog-growing', hotKey), /overtake the backlog.*only for new entities/],
    [
      'a hot key whose backlog is too large to estimate',
      finding('backlog-late', { ...hotKey, throughput: { secondsLeft: 5, isPartial: true } }),
      /overtake the backlog/,
    ],
    ['a database-bound backlog', finding('backlog-late', { bottleneck: { kind: 'database' } }), /add load/],
    ['a misspelled destination', misspelled, /after any newer events.*pause the target/],
    [
      'a misspelling of a paused destination',
      finding('destination-not-configured', { actions: [{ action: 'reroute', filter: { to: 'paused' } }] }),
      /that the target has received$/,
    ],
    ['lost events', finding('events-lost'), /after any newer events/],
    ['refused rows', finding('rows-refused'), /after any newer events/],
    ['invalid events', rejection(invalid), /replacement arrives after.*destination column/],
    ['invalid events without keys', rejection({ ...invalid, ...WITHOUT_KEYS }), /^destinations that received/],
    ['an invalid header', rejection({ ...badHeader, errorCode: 'InvalidHeader' }), /filter on the header/],
    ['oversized headers', rejection({ ...badHeader, errorCode: 'HeadersTooLarge' }), /filter on the header/],
    ['a deleted FIFO queue', rejection({ errorCode: 'QueueDoesNotExist' }, `${QUEUE}.fifo`), /pause the destination/],
    ['a deleted topic', rejection({ errorCode: 'NotFound' }, TOPIC), /wait 15 minutes/],
    ['a replaced topic', finding('destination-paused', { waitsFor: 'subscribers' }, TOPIC), /wait 15 minutes/],
  ])('warns about the side effects of the suggested fix for %s', (_, problem, risk) => {
    expect(findRisk(problem)).toMatch(risk)
  })

  test.each<[string, Problem]>([
    ['an ordinary retry', rejection({}, `${QUEUE}.fifo`)],
    ['a hot key that recovers automatically', finding('backlog-late', { ...hotKey, heals: true })],
    [
      'a misspelled destination whose events have no ordering keys',
      { ...misspelled, cause: { ...baseCause, ...WITHOUT_KEYS } },
    ],
    ['a destination that is not configured yet', finding('destination-not-configured')],
    ['a deleted standard queue', rejection({ errorCode: 'QueueDoesNotExist' })],
    ['a replaced bus', finding('destination-paused', { waitsFor: 'subscribers' }, BUS)],
    ['a topic that an operator paused', finding('destination-paused', {}, TOPIC)],
  ])('has no risk warning for %s', (_, problem) => {
    expect(findRisk(problem)).toBeNull()
  })

  test.each(['InvalidHeader', 'HeadersTooLarge'])(
    'suggests redrive before discard or reroute for events that failed with %s',
    (errorCode) => {
      const { diagnostic } = rejection({ ...badHeader, errorCode })

      expect(diagnostic).toMatchObject({ error: { kind: 'other' }, unsendable: true })
      expect(diagnostic.actions.map(({ action }) => action)).toEqual(['redrive', 'discard', 'reroute'])
    },
  )

  test.each([
    [1, ['send', 'discard']],
    [2, ['send']],
  ])('for %i event(s) awaiting a retry offers the actions %j', (events, expected) => {
    const { actions } = rejection({ events }).diagnostic

    expect(actions.map(({ action }) => action)).toEqual(expected)
  })
})

test.each<HealthResult>([
  { name: 'trigger', ok: false, fix: 'enable it' },
  { name: 'lost', ok: false, events: 1, repaired: 0 },
  { name: 'orphans', ok: false, events: 1 },
])('outbox doctor prints a risk warning before the suggested command if the $name check fails', (result) => {
  const [check] = describeHealth({ results: [result], stoppedAt: 'vacuum', error: new Error('stopped') }, 'outbox')

  expect(check?.lines?.at(-2)).toMatch(/^Risk: .* after any newer events/)
  expect(check?.lines?.at(-1)).toMatch(/^outbox /)
})

test('outbox replay warns about overload only if it selects more than 1,000 events', () => {
  const findLoadRisk = (events: number) => findReplayRisk({ filter: {}, events, hasOrderingKeys: false } as Selection)

  expect(findLoadRisk(1000)).not.toContain('overload')
  expect(findLoadRisk(1001)).toContain('overload')
})
