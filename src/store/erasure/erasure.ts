import type { ErasureProgress, ErasureSelector } from '../../core/model/erasure.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { executeReadCommitted } from '../shared/read-committed.js'
import { type ErasureBatch, type Match, type MatchedKey, readMatchedKeys, readMatches } from './erasure-matches.js'
import { nameOfEngine } from '../shared/engine-name.js'
import { type Erasure, runErasureStep } from './erasure-sql.js'
import { single, text } from '../shared/row.js'
import type { Run } from '../shared/writing-port.js'

const SAMPLE_EVENTS = 10
const MAX_GROUPS = 100
/** A dry run counts at most this many events of the keys that one batch blocks. */
const MAX_BLOCKED_EVENTS = 100_000

/** Describes the events that an erasure would remove. */
export interface ErasurePreview {
  readonly events: number
  /** How many of them were never delivered to any destination. */
  readonly undelivered: number
  /** How many of them still wait for a destination, or have failed at one. */
  readonly queued: number
  /** The ids of up to ten of them. */
  readonly sample: readonly string[]
  /** Groups them by why they match, the most frequent reason first. Events beyond the first hundred reasons are in no group. */
  readonly matches: readonly MatchGroup[]
  /** Counts the other events that wait behind these, and that relays will send once these are gone. */
  readonly unblocked: number
  /** True if those events were too many to count, so that `unblocked` is a lower bound. */
  readonly unblockedIsLowerBound: boolean
}

/** Counts the events that match for the same reason, and names one of them. */
interface MatchGroup extends Match {
  readonly events: number
}

type Counts = Omit<ErasurePreview, 'matches' | 'unblocked' | 'unblockedIsLowerBound'>

/** Describes what an erasure would remove, in as many short statements as it takes. It changes nothing. */
export async function previewErasure(
  executor: SqlExecutor,
  schema: string,
  selector: ErasureSelector,
  maxBlockedEvents = MAX_BLOCKED_EVENTS,
): Promise<ErasurePreview> {
  const { operations } = await engineOf(executor)
  let total: Counts = { events: 0, undelivered: 0, queued: 0, sample: [] }
  const groups = new Map<string, MatchGroup>()
  const keys = new Map<string, MatchedKey>()
  let unblockedIsLowerBound = false
  let after: string | null = null
  do {
    const { rows } = await executor.execute(operations.previewErasure(schema, JSON.stringify(selector), after))
    const batch = JSON.parse(text(single(rows), 'batch')) as Counts & ErasureBatch & { readonly after: string | null }
    total = {
      events: total.events + batch.events,
      undelivered: total.undelivered + batch.undelivered,
      queued: total.queued + batch.queued,
      sample: [...total.sample, ...batch.sample].slice(0, SAMPLE_EVENTS),
    }
    for (const match of await readMatches(executor, schema, selector, batch)) addMatch(groups, match)
    const keysOfBatch = await readMatchedKeys(executor, schema, batch, maxBlockedEvents)
    for (const key of keysOfBatch) addKey(keys, key)
    unblockedIsLowerBound ||= keysOfBatch.reduce((sum, key) => sum + key.blockedEvents, 0) >= maxBlockedEvents
    after = batch.after
  } while (after !== null)
  return {
    ...total,
    matches: [...groups.values()].sort((a, b) => b.events - a.events),
    unblocked: [...keys.values()].reduce((sum, key) => sum + Math.max(0, key.blockedEvents - key.matches), 0),
    unblockedIsLowerBound,
  }
}

function addMatch(groups: Map<string, MatchGroup>, match: Match): void {
  const name = JSON.stringify([match.field, match.value])
  const group = groups.get(name) ?? { ...match, events: 0 }
  if (group.events > 0 || groups.size < MAX_GROUPS) groups.set(name, { ...group, events: group.events + 1 })
}

function addKey(keys: Map<string, MatchedKey>, key: MatchedKey): void {
  const { matches, blockedEvents } = keys.get(key.name) ?? { matches: 0, blockedEvents: 0 }
  keys.set(key.name, { ...key, matches: matches + key.matches, blockedEvents: Math.max(blockedEvents, key.blockedEvents) })
}

/** Does the next step of an erasure. Repeat it with the same request until it is done. */
export async function continueErasure(executor: SqlExecutor, schema: string, erasure: Erasure): Promise<ErasureProgress> {
  const run: Run = async (statement) => (await executeReadCommitted(executor, statement)).rows
  return runErasureStep(run, await nameOfEngine(executor), schema, erasure)
}
