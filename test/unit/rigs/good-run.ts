import type { QueuedMessage } from '../../rigs/chaos/consumers/effects.js'
import type { EventResponse } from '../../rigs/chaos/responses.js'
import type { CommittedEvent, Evidence, SettledEvent } from '../../rigs/chaos/evidence.js'
import { scenarios } from '../../rigs/chaos/scenarios.js'

export const committed = (id: string, nr: number, options: Partial<CommittedEvent> = {}): CommittedEvent => ({
  id,
  destination: 'queue',
  key: 'k',
  committedUs: nr * 1000,
  nr,
  scheduled: false,
  skips: false,
  rerouted: false,
  ...options,
})
export const queued = (effect: string): QueuedMessage => ({ effect, wasDead: false })
export const settled = (id: string, options: Partial<SettledEvent> = {}): SettledEvent => ({
  id,
  destination: 'queue',
  failed: false,
  charged: 0,
  attempts: 0,
  code: 'InternalError',
  ...options,
})
export const response = (eventId: string, options: Partial<EventResponse> = {}): EventResponse => ({
  eventId,
  destination: 'queue',
  atMs: 900,
  kind: 'refused',
  code: 'InternalError',
  ...options,
})
const accepted = (eventId: string, options: Partial<EventResponse> = {}) =>
  response(eventId, { kind: 'accepted', code: null, ...options })

/**
 * A run without violations. Events a and b share a key. Event c has no key and was also sent to a topic. Event a was
 * rejected in the request that delivered c, charged for that attempt and later delivered twice. Event d failed.
 */
export const good: Evidence = {
  scenario: scenarios.mixed,
  seconds: 60,
  maxAttempts: 4,
  expired: 0,
  committed: [
    committed('a', 1),
    committed('b', 2),
    committed('c', 3, { key: null }),
    committed('c', 3, { key: null, destination: 'topic' }),
    committed('d', 4, { key: null }),
  ],
  results: { committed: new Set(['a', 'b', 'c', 'd']), rolledBack: new Set(['x']), failed: 0, done: 4 },
  unrelatedWrites: [{ workload: 'bulk import', error: null, exemptRetries: 1 }],
  delivered: new Map([
    ['a at queue', { firstSentMs: 2000, messages: 2 }],
    ['b at queue', { firstSentMs: 2000, messages: 1 }],
    ['c at queue', { firstSentMs: 900, messages: 1 }],
    ['c at topic', { firstSentMs: 1500, messages: 1 }],
  ]),
  messages: ['a at queue ', 'a at queue r1', 'b at queue ', 'c at queue ', 'c at topic '].map(queued),
  keyBatches: 1,
  deadLetters: 1,
  // The topic's consumer applied event c after it was discarded and reopened.
  repairs: {
    states: new Map(),
    skipped: new Set(),
    discarded: new Set(['c at topic']),
    reopened: new Set(['c at topic']),
  },
  consumerFaults: { error: 1, timeout: 1, death: 1, 'lost-response': 1, poison: 5 },
  applied: new Map([
    ['a at queue ', 1],
    ['a at queue r1', 1],
    ['b at queue ', 1],
    ['c at queue ', 1],
    ['c at topic ', 1],
  ]),
  recorded: new Map([
    ['a at queue', 2],
    ['b at queue', 1],
    ['c at queue', 1],
    ['c at topic', 1],
  ]),
  failed: new Set(['d at queue']),
  abandoned: new Set(),
  released: new Set(),
  acts: [],
  crashes: [],
  probes: [{ action: 'redrive', events: 1, failure: null }],
  settled: [
    settled('a', { charged: 1, attempts: 1 }),
    settled('d', { failed: true, charged: 1, attempts: 1, code: 'InvalidMessageContents' }),
  ],
  deleted: 0,
  responses: [response('a'), accepted('c'), response('d', { code: 'InvalidMessageContents' })],
  left: { ready: 0, waiting: 0, parked: 0, blocking: 0, leased: 0, inNoState: 0, inTwoStates: 0 },
  gauges: [{ name: 'FailedEvents', gauge: 1, least: 1, most: 1 }],
  counts: [{ name: 'DeliveryLatency', counted: 3, happened: 3 }],
  faultsInjected: 2,
  deadlocks: 0,
}
