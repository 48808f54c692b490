import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import type { EntryResult, PublishResult } from '../../../src/core/model/outcome.js'
import type { Message, OutboxStore, Publisher, SqlExecutor } from '../../../src/core/ports/index.js'
import { relayPass, type RelayPassSettings } from '../../../src/core/relay/relay-pass.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { entryName } from '../../support/deliveries/judge.js'
import { DESTINATIONS } from './race-record.js'
import type { Race } from './race.js'

/** The shortest lease that gives a relay time to send. */
const LEASE_MS = 3000
const SETTINGS: RelayPassSettings = {
  profile: 'continuous',
  leaseSeconds: LEASE_MS / 1000,
  claimRows: 100,
  claimBytes: 700_000,
  requestsInFlight: 8,
  requestTimeoutMs: 200,
  policy: { maxAttempts: 10, baseMs: 50, capMs: 400 },
}

/** A relay's lifetime. Once it's over, the relay's calls have no effect. */
interface Life {
  isOver: boolean
}

/** Runs relay passes until the race is over, killing 30% of them at a random time. */
export async function relay(race: Race): Promise<void> {
  const silentTelemetry = { metric: () => undefined, log: () => undefined }
  while (!race.isOver) {
    const life: Life = { isOver: false }
    const passDeadline = deadlineAfter(systemClock, 500 + race.random() * 3000)
    const pass = relayPass({
      store: watchLeases(race, createOutboxStore(createFaultyExecutor(race, life), { schema: 'outbox' })),
      publishers: new Map(DESTINATIONS.map((name) => [name, createPublisher(race, name, life)])),
      settings: SETTINGS,
      clock: systemClock,
      random: { next: race.random, uuid: randomUUID },
      telemetry: silentTelemetry,
      relay: randomUUID(),
      deadline: { remainingMs: () => (race.isOver ? 0 : passDeadline.remainingMs()) },
      hardDeadline: deadlineAfter(systemClock, 10_000),
    }).catch((error: unknown) => {
      if (!life.isOver && !race.isOutage(error)) {
        race.errors.add(`a relay pass failed: ${String(error)}`)
      }
    })
    if (race.injects(0.3)) {
      await Promise.race([pass, pause(race.random() * 2000)])
      life.isOver = true
      race.count('killed relays')
    }
    await pass
  }
}

function createPublisher(race: Race, destination: string, life: Life): Publisher<OutboundEvent> {
  const down = { kind: 'destination-fault', fault: 'unclear', code: 'ServiceUnavailable', reason: 'down' } as const
  return {
    limits: { maxEntries: 10, maxBytes: 1_000_000 },
    prepare(event) {
      if (race.poison.has(event.id)) {
        life.isOver = true
        race.count('relays ended by an event')
      }
      return { ok: true, droppedHeaders: 0, message: { eventId: event.id, bytes: event.payload.length, entry: event } }
    },
    async publish(messages: readonly Message<OutboundEvent>[]): Promise<PublishResult> {
      await pause(race.random() * (race.injects(0.05) ? 150 : 8))
      if (life.isOver) {
        // A killed relay never sends the request.
        return down
      }

      if (race.injects(0.001)) {
        race.downUntilMs.set(destination, performance.now() + 1000)
      }
      if (performance.now() < (race.downUntilMs.get(destination) ?? 0) || race.injects(0.01)) {
        return down
      }
      if (messages.length > 1 && race.injects(0.01)) {
        return { kind: 'request-fault', code: 'Invalid', reason: 'one of them' }
      }

      const entries = messages.map(({ entry: { id } }): EntryResult => {
        if (race.injects(0.002)) {
          return { kind: 'refused', fault: 'event', code: 'Malformed', reason: 'never' }
        }
        if (race.injects(0.02)) {
          return { kind: 'refused', fault: 'unclear', code: 'InternalFailure', reason: 'not now' }
        }
        const messageId = race.record.accept(id, destination)
        return race.injects(0.005) ? { kind: 'missing' } : { kind: 'accepted', messageId }
      })
      return race.injects(0.01) ? down : { kind: 'answered', entries } // Sometimes the response is lost.
    },
  }
}

/** Returns an executor that randomly loses responses and repeats calls later. */
function createFaultyExecutor(race: Race, life: Life): SqlExecutor {
  return {
    ...race.executor,
    async execute(statement, options) {
      for (;;) {
        if (life.isOver) {
          throw new SqlError('permanent', 'killed', { errorName: 'Killed' })
        }
        if (race.injects(0.01)) {
          race.count('late repeats')
          void pause(race.random() * 2 * LEASE_MS).then(() => {
            if (!race.isOver) {
              race.lateRepeats.push(race.executor.execute(statement).catch(() => undefined))
            }
          })
        }
        try {
          const result = await race.executor.execute(statement)
          if (!race.injects(0.02)) {
            return result
          }
          race.count('lost answers')
        } catch (error) {
          // Retry deadlocks, as the Data API client does.
          if ((error as SqlError).errorNumber === 1213) {
            race.count('deadlocks of relays')
            continue
          }
          // The Data API client also retries while the server is down.
          if (!race.isOutage(error) || (options?.deadline?.remainingMs() ?? 0) <= 0) {
            throw error
          }
          await pause(50)
        }
      }
    },
  }
}

/** Tracks which claim holds each event using the relays' clocks, which expire a lease before the database does. */
function watchLeases(race: Race, store: OutboxStore): OutboxStore {
  const { holders, violations } = race
  return {
    ...store,
    async claim(request, options) {
      const { token } = request.lease
      const untilMs = performance.now() + request.leaseMs
      const claims = await store.claim(request, options)

      for (const { destination, events } of claims) {
        for (const { id, attempts } of events) {
          const holder = holders.get(entryName(id, destination))
          if (holder !== undefined && performance.now() < holder.untilMs) {
            violations.add(`claimed while another relay held it: ${id}`)
          }
          holders.set(entryName(id, destination), { token, untilMs, tries: attempts })
          race.claims.emit(entryName(id, destination))
        }
      }
      return claims
    },
    async settle(reports, options) {
      // Delay some settlements, always including the first, until another relay holds the event.
      const [first] = reports.flatMap(({ destination, outcomes }) =>
        outcomes.map(([{ id }]) => entryName(id, destination)),
      )
      if (first !== undefined && race.injects(race.counts['late settlements'] === undefined ? 1 : 0.02)) {
        race.count('late settlements')
        const signal = AbortSignal.any([race.end.signal, AbortSignal.timeout(2 * LEASE_MS)])
        await once(race.claims, first, { signal }).catch(() => undefined)
      }
      const lost = reports.flatMap(({ destination, outcomes }) =>
        outcomes.flatMap(([event, { kind }]) => {
          const place = entryName(event.id, destination)
          if (kind === 'failed') {
            race.record.failed.add(place)
          }
          const holder = holders.get(place)
          if (holder?.token === event.lease.token) {
            holders.delete(place)
          }
          return holder === undefined || holder.token === event.lease.token
            ? []
            : [{ event, destination, place, holder }]
        }),
      )
      const result = await store.settle(reports, options)
      if (lost.length > 0) {
        race.count('settlements after the lease')
      }

      for (const { event, destination, place, holder } of lost) {
        const sql = 'SELECT tries FROM outbox.queue WHERE event_id = $1 AND destination = $2'
        const [row] = await race.rig.query<{ tries: number }>(sql, [event.id, destination]).catch(() => [holder])
        const isHeld = holders.get(place) === holder && performance.now() < holder.untilMs
        if (!result.lost.has(event) || (isHeld && row?.tries !== holder.tries)) {
          violations.add(`settled while another relay held it: ${event.id}`)
        }
      }
      return result
    },
  }
}
