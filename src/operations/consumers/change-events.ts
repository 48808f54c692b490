// Discards or reopens a consumer's events, or previews that.
import { randomUUID } from 'node:crypto'
import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { applyConsumerChange } from '../../store/consumers/consumer-actions.js'
import type { KnownConsumer } from '../../store/consumers/known-consumers.js'
import { CODES_REQUIRING_ID, isOnlyReplayMissing, isSkip } from '../../store/consumers/outcome.js'
import { type ConsumerFilter, type ConsumerMatch, searchConsumerEvents } from '../../store/consumers/search.js'
import { readDatabaseNowMs } from '../../store/monitor/doctor.js'
import { explainLostReply } from '../actions/execute.js'
import { requireConsumer } from './find-consumer.js'

const SAMPLE_SIZE = 10

export interface ConsumerAction {
  readonly action: 'discard' | 'reopen'
  /** Without `ids` or `state`, a discard selects open failures. */
  readonly filter: ConsumerFilter
  /** The maximum number of events to change, which can be Infinity. */
  readonly limit: number
}

/** What an action changed or, in a dry run, would change. */
export interface ConsumerActionResult {
  readonly events: number
  /** The first ten IDs. A reopen lists all of them. */
  readonly sample: readonly string[]
  /** How many of `events` had given up, and so remain dead letters. */
  readonly gaveUp: number
  /** How many of `events` were partly handled. A discard records them as handled. */
  readonly partlyHandled: number
  /** The reopened events that the consumer skips in a replay without `again`, because it has already applied them. */
  readonly requiresAgain: readonly string[]
  /** The destinations of `events`. */
  readonly destinations: readonly string[]
  /** Whether the limit left matching events unchanged. */
  readonly more: boolean
  /** The events that didn't change because a handler is working on them. */
  readonly running: readonly string[]
  /** The numbers of matching events that didn't change for another reason. */
  readonly unchanged: Readonly<Record<UnchangedReason | 'unknown', number>>
  /** To repeat or continue exactly this selection, set the filter's field with the same name. */
  readonly failedUntilMs: number
}

/** `requiresId` applies to a discard with a filter, and `notSkipped` to a reopen. */
type UnchangedReason = 'handled' | 'discarded' | 'requiresId' | 'notSkipped'

interface Execution {
  readonly actor: string
  readonly reason: string
  /** Called after each transaction with the number of events that have changed so far. */
  readonly onProgress?: ((events: number) => void) | undefined
}

/**
 * Performs a dry run if `execution` is null. Repeating an action is safe because it skips what has already changed.
 *
 * @throws ConfigurationError if the consumer is unknown, or the filter could discard events that are still on their way
 */
export async function changeConsumerEvents(
  executor: SqlExecutor,
  schema: string,
  intent: ConsumerAction,
  execution: Execution | null,
): Promise<ConsumerActionResult> {
  const consumer = await requireConsumer(executor, schema, intent.filter.consumer)
  const nowMs = await readDatabaseNowMs(executor)
  const { ids, state = ids === undefined ? 'open' : undefined, failedUntilMs = nowMs } = intent.filter
  const leftBeforeMs =
    state === 'unhandled' && ids === undefined ? checkLossPeriod(consumer, intent.filter, nowMs) : undefined

  // A discard releases later events with the same key. If they fail too, the operator hasn't seen them.
  const filter = { ...intent.filter, state, ...(state !== 'unhandled' && ids === undefined && { failedUntilMs }) }
  const tally = new Tally(intent)
  const context = { executor, schema, consumer, intent, tally }

  for await (const matches of searchConsumerEvents(executor, schema, {
    consumer,
    filter,
    order: 'oldest',
    leftBeforeMs,
  })) {
    const selected = tally.select(matches)
    if (execution === null) {
      tally.addChanged(selected)
    } else {
      await applyToBatch(context, selected, execution)
    }
    if (tally.hasMore) {
      break
    }
  }
  return { ...tally.toResult(), failedUntilMs }
}

/** Returns the time before which an unhandled event counts as missed. A later event may still be in a queue. */
function checkLossPeriod({ missedAfterMs }: KnownConsumer, { fromMs, untilMs }: ConsumerFilter, nowMs: number): number {
  const missedBeforeMs = nowMs - missedAfterMs
  if (fromMs === undefined || untilMs === undefined) {
    const flag = fromMs === undefined ? '--from' : '--until'
    throw new ConfigurationError(
      flag,
      '--status unhandled requires --from and --until. Specify the period whose loss you accept',
    )
  }
  if (untilMs > missedBeforeMs) {
    throw new ConfigurationError(
      '--until',
      `--until must be ${new Date(missedBeforeMs).toISOString()} or earlier because the consumer still has time to ` +
        'handle later deliveries (alarms.missedAfter). To discard a newer event, specify --id',
    )
  }
  return missedBeforeMs
}

interface BatchContext {
  readonly executor: SqlExecutor
  readonly schema: string
  readonly consumer: KnownConsumer
  readonly intent: ConsumerAction
  readonly tally: Tally
}

/** A transaction ends at an event that a handler holds, so this continues with the events after it. */
async function applyToBatch(
  { executor, schema, consumer, intent: { action, filter }, tally }: BatchContext,
  batch: readonly ConsumerMatch[],
  { actor, reason, onProgress }: Execution,
): Promise<void> {
  let pending = batch
  while (pending.length > 0) {
    const change = { action, filter, ids: pending.map(({ id }) => id), actor, reason, request: randomUUID() }
    const changedIds = await explainLostReply(change.request, applyConsumerChange(executor, schema, change))
    tally.addChanged(pending.filter(({ id }) => changedIds.has(id)))
    onProgress?.(tally.events)

    const ids = change.ids.filter((id) => !changedIds.has(id))
    const search = { consumer, filter: { consumer: consumer.name, ids }, order: 'oldest' } as const
    const matches: ConsumerMatch[] = []
    for await (const page of searchConsumerEvents(executor, schema, search)) {
      matches.push(...page)
    }
    const [running, ...untried] = tally.select(matches.toSorted((a, b) => ids.indexOf(a.id) - ids.indexOf(b.id)))
    if (running !== undefined) {
      tally.addRunning(running)
    }
    pending = untried
  }
}

/** Returns why an action doesn't apply to an event, or null if it does. */
function findUnchangedReason(
  { action, filter }: ConsumerAction,
  { outcome, facts }: ConsumerMatch,
): UnchangedReason | null {
  const { state, errorCode = null, isPartlyHandled = false } = outcome ?? {}
  if (action === 'reopen') {
    const { entries = [] } = facts.get(filter.consumer) ?? {}
    // After a replay has applied the event, the original's skip is what keeps it from being applied twice.
    const hasSkip = entries.some((entry) => isSkip(entry, entries) && (entry.replayId !== '' || state !== 'handled'))
    if (hasSkip || isPartlyHandled) {
      return null
    }
    return state === 'handled' ? state : 'notSkipped'
  }

  if (state === 'handled' || state === 'discarded') {
    return state
  }
  const requiresId = isPartlyHandled || CODES_REQUIRING_ID.includes(errorCode ?? '')
  return requiresId && filter.ids === undefined ? 'requiresId' : null
}

/** Counts what happens to each matching event. */
class Tally {
  events = 0
  hasMore = false
  readonly #intent: ConsumerAction
  readonly #unseenIds: Set<string>
  readonly #sample: string[] = []
  readonly #requiresAgain: string[] = []
  readonly #running: string[] = []
  readonly #destinations = new Set<string>()
  readonly #unchanged = { handled: 0, discarded: 0, requiresId: 0, notSkipped: 0 }
  #gaveUp = 0
  #partlyHandled = 0

  constructor(intent: ConsumerAction) {
    this.#intent = intent
    this.#unseenIds = new Set(intent.filter.ids)
  }

  /** Returns the events to change, up to the limit, and counts those that the action doesn't apply to. */
  select(matches: readonly ConsumerMatch[]): readonly ConsumerMatch[] {
    const eligible: ConsumerMatch[] = []
    for (const match of matches) {
      const reason = findUnchangedReason(this.#intent, match)
      this.#unseenIds.delete(match.id)
      if (reason === null) {
        eligible.push(match)
      } else {
        this.#unchanged[reason]++
      }
    }

    const room = this.#intent.limit - this.events
    this.hasMore ||= eligible.length > room
    return eligible.slice(0, room)
  }

  addChanged(matches: readonly ConsumerMatch[]): void {
    const { action, filter } = this.#intent
    for (const { id, outcome, facts, destinations } of matches) {
      this.events++
      this.#gaveUp += Number(outcome?.state === 'gave-up')
      this.#partlyHandled += Number(outcome?.isPartlyHandled === true)
      destinations.forEach((destination) => this.#destinations.add(destination))
      if (this.#sample.length < SAMPLE_SIZE || action === 'reopen') {
        this.#sample.push(id)
      }
      if (action === 'reopen' && isOnlyReplayMissing(facts.get(filter.consumer)?.entries ?? [])) {
        this.#requiresAgain.push(id)
      }
    }
  }

  addRunning({ id }: ConsumerMatch): void {
    this.#running.push(id)
  }

  toResult(): Omit<ConsumerActionResult, 'failedUntilMs'> {
    return {
      events: this.events,
      sample: this.#sample,
      gaveUp: this.#gaveUp,
      partlyHandled: this.#partlyHandled,
      requiresAgain: this.#requiresAgain,
      destinations: [...this.#destinations].toSorted(),
      more: this.hasMore,
      running: this.#running,
      unchanged: { ...this.#unchanged, unknown: this.hasMore ? 0 : this.#unseenIds.size },
    }
  }
}
