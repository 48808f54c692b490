import type { Evidence } from '../evidence.js'

/** A message of a consumer's queue. */
export interface QueuedMessage {
  /** The entry and the id of its replay, if any. */
  readonly effect: string
  /** The group and queue position of a FIFO message. */
  readonly fifo?: { readonly group: string; readonly sequenceNumber: number } | undefined
  /** Whether the message was dead-lettered. Only known for FIFO messages. */
  readonly wasDead: boolean
}

/** What an operator did to the consumers' events, and what the product shows at the end of the run. */
export interface Repairs {
  /** The state of each entry that a consumer received. */
  readonly states: ReadonlyMap<string, string | undefined>
  /** The effects that have a skip in the inbox. */
  readonly skipped: ReadonlySet<string>
  /** The entries for which a discard reported success. */
  readonly discarded: ReadonlySet<string>
  readonly reopened: ReadonlySet<string>
}

export const effectName = (entry: string, replayId: string): string => `${entry} ${replayId}`

const toEntry = (effect: string): string => effect.slice(0, effect.lastIndexOf(' '))
const toOriginalEffect = (effect: string): string => effectName(toEntry(effect), '')

/**
 * Checks that each delivered event takes effect once per destination, plus once per replay with `again`. A replay that
 * overtakes its original replaces it. The dead-letter queues are already redriven, so a missing effect can't be waiting
 * in a queue. A discarded effect must not occur.
 */
export function wrongEffects({ messages, applied, repairs }: Evidence): readonly string[] {
  const effects = new Set(messages.map(({ effect }) => effect))
  const recordedOriginals = new Set([...applied.keys()].map(toOriginalEffect))

  return [...new Set([...effects, ...applied.keys()])].flatMap((effect) => {
    const times = applied.get(effect) ?? 0
    if (!effects.has(effect)) {
      return [`inbox: event ${effect} took effect without a delivery`]
    }
    if (repairs.skipped.has(effect)) {
      return times === 0 ? [] : [`inbox: event ${effect} was discarded and took effect`]
    }
    const isReplaced = times === 0 && recordedOriginals.has(effect)
    return times === 1 || isReplaced ? [] : [`inbox: event ${effect} took effect ${times} times`]
  })
}

/** Checks that the states that the product shows, and the discards that it reported, agree with the consumers' data. */
export function wrongStates({ applied, repairs }: Evidence): readonly string[] {
  const { states, skipped, discarded, reopened } = repairs
  const appliedEntries = new Set([...applied.keys()].map(toEntry))
  const skippedEntries = new Set([...skipped].map(toEntry))

  return [...states].flatMap(([entry, state]) => {
    const expectedState = appliedEntries.has(entry) ? 'handled' : 'discarded'
    if (state !== expectedState) {
      return [`state: event ${entry} is shown as ${state} instead of ${expectedState}`]
    }
    const isUnskipped = discarded.has(entry) && !reopened.has(entry) && !skippedEntries.has(entry)
    return isUnskipped ? [`state: event ${entry} was reported as discarded, but has no skip`] : []
  })
}

/** Finds effects that overtook an earlier message in their FIFO group. Dead letters and reopened events are exempt. */
export function overtakingEffects({ messages, applied, repairs }: Evidence): readonly string[] {
  const ranks = new Map([...applied.keys()].map((effect, rank) => [effect, rank]))
  const latest = new Map<string, { readonly effect: string; readonly rank: number }>()
  const queue = messages.flatMap(({ fifo, ...message }) => (fifo === undefined ? [] : [{ ...message, ...fifo }]))

  return queue
    .toSorted((a, b) => a.sequenceNumber - b.sequenceNumber)
    .flatMap(({ effect, group, wasDead }) => {
      const rank = ranks.get(effect)
      // An effect's first message determines its position.
      ranks.delete(effect)
      if (rank === undefined || wasDead || repairs.reopened.has(toEntry(effect))) {
        return []
      }

      const earlier = latest.get(group)
      if (earlier !== undefined && earlier.rank > rank) {
        return [`order: event ${effect} of key ${group} took effect before the earlier event ${earlier.effect}`]
      }
      latest.set(group, { effect, rank })
      return []
    })
}

/** Lists the cases that the run missed but must cover for the consumer checks to be meaningful. */
export function untriedCases({
  scenario,
  keyBatches,
  consumerFaults,
  deadLetters,
  repairs,
}: Evidence): readonly string[] {
  const counts = { 'dead letter': deadLetters, discard: repairs.discarded.size, reopen: repairs.reopened.size }
  const faultCounts = scenario.consumers ? Object.entries({ ...consumerFaults, ...counts }) : []
  return [
    ...(keyBatches === 0 ? ['no batch held two messages of a key'] : []),
    ...faultCounts.filter(([, times]) => times === 0).map(([fault]) => `no consumer met this fault: ${fault}`),
  ]
}
