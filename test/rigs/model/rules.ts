// The outbox's invariants. Each rule checks a fact before it's applied to the model and throws on a violation. The
// promise numbers refer to docs/contributing/promises.md.
import { deepStrictEqual, strictEqual } from 'node:assert'
import type { Batch, ByFact, Facts, StatusRow } from './facts.js'
import { formatModelEntry, type Entry, type Event, type Model } from './model.js'

export interface Rule {
  readonly name: string
  readonly checks: ByFact<void>
}

const rule = (name: string, checks: Rule['checks']): Rule => ({ name, checks })

export const rules: readonly Rule[] = [
  // Promise 1
  rule('every event is eventually delivered unless it is waiting for an operator or a route', {
    drained: (_, model) => assertNone(model.deliverable(), 'never delivered'),
  }),

  // Promises 3 and 8
  rule('no event is claimed before an earlier event with the same key', {
    claimed({ lease: { entries } }, model) {
      const overtakes = (entry: Entry, index: number): boolean =>
        model.aheadOf(entry).some((earlier) => !entries.slice(0, index).includes(earlier))
      assertNone(entries.filter(overtakes), 'claimed out of turn')
    },
  }),

  rule('a bulk reroute never moves an event without the earlier events that have the same key', {
    acted({ action, only, changed }, model) {
      if (action !== 'reroute' || only !== null) {
        return
      }
      const overtakes = (entry: Entry): boolean => model.aheadOf(entry).some((earlier) => !changed.includes(earlier))
      assertNone(changed.filter(overtakes), 'rerouted out of turn')
    },
  }),

  // Promise 5
  rule('an event is never leased to two relays at the same time', {
    claimed: ({ lease }, model) => assertNone(filterInFlight(lease.entries, model), 'claimed while in flight'),
  }),

  rule("a relay that lost its lease can't change the status of its events", {
    settledTooLate({ lease, before, after }, model) {
      assertNone(lease.untilMs > model.nowMs ? lease.entries : [], 'lost before the end of its lease')
      deepStrictEqual(formatRows(after), formatRows(before))
    },
  }),

  rule('a repeated database call returns the same result and has no further effect', {
    repeated: ({ first, second }) => deepStrictEqual(second, first),
  }),

  // Promise 6
  rule('an attempt counts toward maxAttempts only if the relay reports that it should', {
    claimed: ({ lease, claimed }) =>
      deepStrictEqual(
        claimed.map(({ countedAttempts }) => countedAttempts),
        lease.entries.map(({ countedAttempts }) => countedAttempts),
      ),
  }),

  // Promises 7 and 8
  rule('no event is claimed before it is due or after it has failed', {
    claimed({ lease }, model) {
      const mustWait = (entry: Entry): boolean => model.statusOf(entry) !== 'pending' || entry.retryMs > model.nowMs
      assertNone(lease.entries.filter(mustWait), 'claimed too early')
    },
  }),

  // Promise 13
  rule('cleanup removes exactly the events that are past their retention period', {
    cleanedUp({ retentionMs, deleted }, model) {
      const isNeeded = (event: Event): boolean =>
        model.entries.some((entry) => entry.event === event) ||
        model.exits.some(({ entry, atMs }) => entry.event === event && atMs > model.nowMs - retentionMs)
      deepStrictEqual(toNumbers(deleted), toNumbers(model.events.filter((event) => !isNeeded(event))))
    },
    discardedByRetention({ retentionMs, discarded }, model) {
      const expired = model.entries.filter(({ failedMs }) => failedMs !== null && failedMs < model.nowMs - retentionMs)
      deepStrictEqual(discarded.map(formatModelEntry), expired.map(formatModelEntry))
    },
  }),

  // Promise 14
  rule('an operator action never changes in-flight events', {
    acted: ({ changed }, model) => assertNone(filterInFlight(changed, model), 'changed while in flight'),
  }),

  rule('an operator action changes only eligible events, up to its batch limit', {
    acted(fact, model) {
      const eligibleEntries = model.entriesAt(fact.destination).filter((entry) => appliesTo(entry, fact, model))
      const unexpectedEntries = fact.changed.filter((entry) => !eligibleEntries.includes(entry))
      assertNone(unexpectedEntries, `changed by ${fact.action}`)
      // Which events "send" can speed up depends on the destination's health.
      if (fact.action !== 'send') {
        strictEqual(fact.count, Math.min(fact.maxRows, eligibleEntries.length))
      }
    },
  }),

  rule("an operator action's dry run, result and audit log report the same count", {
    acted: (fact) => assertCountsAgree(fact, fact.changed.length),
    replayed: (fact) => assertCountsAgree(fact, fact.queued.length),
  }),

  rule('a replay queues each event once, in its original order', {
    replayed: (fact, model) =>
      deepStrictEqual(toNumbers(fact.queued), toNumbers(toReplay(fact, model).slice(0, fact.maxRows))),
  }),

  rule('a replayed event keeps its replay ID and --again flag until it is delivered', {
    claimed: ({ lease, claimed }) =>
      deepStrictEqual(
        claimed.map(({ replayId, again }) => (replayId === null ? null : { id: replayId, again })),
        lease.entries.map(({ replay }) => replay),
      ),
  }),

  // Promise 15
  rule('the backlog counts match the model, and an age is reported only while an event is due', {
    monitored({ backlogs }, model) {
      const counted = new Set(backlogs.map(({ destination }) => destination))
      const uncounted = model.entries.filter(({ destination }) => !counted.has(destination))
      assertNone(uncounted, 'in no backlog')
      for (const { destination, due, failed, acknowledged, ageSeconds } of backlogs) {
        const entries = model.entriesAt(destination)
        const alarming = entries.filter(({ isAcknowledged }) => !isAcknowledged).map((entry) => model.statusOf(entry))
        deepStrictEqual(
          { destination, due, failed, acknowledged, hasAge: ageSeconds > 0 },
          {
            destination,
            due: alarming.filter((status) => status === 'pending').length,
            failed: alarming.filter((status) => status === 'failed').length,
            acknowledged: entries.length - alarming.length,
            hasAge: alarming.includes('pending'),
          },
        )
      }
    },
  }),

  rule('the status view agrees with the model', {
    inspected: ({ status }, model) => deepStrictEqual(formatRows(status), formatRows(expectedStatus(model))),
  }),

  rule('no event is claimed for a paused destination', {
    claimed: ({ lease }, model) =>
      assertNone(model.paused.has(lease.destination) ? lease.entries : [], 'claimed during a pause'),
  }),

  rule('an erasure never unblocks the delivery of an event that it is erasing', {
    claimed({ lease }) {
      const released = lease.entries.filter(({ isUnblockedByErasure }) => isUnblockedByErasure)
      assertNone(released, 'claimed because an erasure had removed the event before it')
    },
  }),

  rule('an erasure deletes exactly the matching events and waits only for those in flight', {
    erased({ matching, deleted, isDone }, model) {
      const leasedEntries = filterInFlight(model.entries, model).filter(({ event }) => matching.includes(event))
      const erasedInFlight = leasedEntries.filter(({ event }) => deleted.includes(event))
      assertNone(erasedInFlight, 'erased while in flight')
      strictEqual(isDone, leasedEntries.length === 0)
      deepStrictEqual(toNumbers(deleted), toNumbers(matching.filter((event) => isDone || deleted.includes(event))))
    },
  }),
]

function assertNone(entries: readonly Entry[], problem: string): void {
  strictEqual(entries.length, 0, `${entries.map(formatModelEntry).join(', ')}: ${problem}`)
}

const filterInFlight = (entries: readonly Entry[], model: Model): Entry[] =>
  entries.filter((entry) => model.isInFlight(entry))

const toNumbers = (events: readonly Event[]): number[] => events.map(({ number }) => number)

const formatRows = (rows: readonly StatusRow[]): string[] =>
  rows.map((row) => `${formatModelEntry(row)} is ${row.status} after ${row.attempts} attempts`).sort()

function assertCountsAgree({ announced, count }: Batch, recorded: number): void {
  deepStrictEqual({ announced, recorded }, { announced: count, recorded: count })
}

function appliesTo(entry: Entry, { action, only }: Facts['acted'], model: Model): boolean {
  if ((only !== null && entry.event !== only) || model.isInFlight(entry)) {
    return false
  }
  const hasFailed = entry.failedMs !== null
  return {
    send: !hasFailed,
    redrive: hasFailed,
    release: hasFailed && entry.key !== null,
    acknowledge: !entry.isAcknowledged,
    discard: true,
    reroute: filterInFlight(model.aheadOf(entry), model).length === 0,
  }[action]
}

/** Returns the events that remain to be replayed, among those that left the queue before the current step. */
function toReplay({ destination, status, to, replay }: Facts['replayed'], model: Model): Event[] {
  let exits = model.exits.filter(
    ({ entry, outcome, atMs }) => entry.destination === destination && outcome === status && atMs < model.nowMs,
  )
  if (status === 'discarded') {
    // Only an event's latest exit can be undone, and events with the same key can be discarded in any order.
    exits = exits
      .filter((exit) => model.exitsOf(exit.entry.event, destination).at(-1) === exit)
      .filter(({ entry }) => model.entryOf(entry.event, destination) === undefined)
      .sort((first, second) => first.entry.position - second.entry.position)
  }
  return [...new Set(exits.map(({ entry }) => entry.event))]
    .filter((event) => model.entryOf(event, to) === undefined)
    .filter((event) => !model.exitsOf(event, to).some(({ entry }) => entry.replay?.id === replay.id))
}

/** For an event that left a queue, the view shows its latest delivery or discard there. */
function expectedStatus(model: Model): StatusRow[] {
  const left = model.exits
    .filter(({ outcome }) => outcome !== 'rerouted')
    .map(({ entry, outcome }) => ({ ...entry, status: outcome }))
  const queued = model.entries.map((entry) => ({ ...entry, status: model.statusOf(entry) }))
  return [...new Map([...left, ...queued].map((row) => [formatModelEntry(row), row])).values()]
}
