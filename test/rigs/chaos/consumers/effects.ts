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

export const effectName = (entry: string, replayId: string): string => `${entry} ${replayId}`

const toOriginalEffect = (effect: string): string => effectName(effect.slice(0, effect.lastIndexOf(' ')), '')

/**
 * Checks that each delivered event takes effect once per destination, plus once per replay with `again`. A replay that
 * overtakes its original replaces it. The dead-letter queues are already redriven, so a missing effect can't be waiting
 * in a queue.
 */
export function wrongEffects({ messages, applied }: Evidence): readonly string[] {
  const effects = new Set(messages.map(({ effect }) => effect))
  const recordedOriginals = new Set([...applied.keys()].map(toOriginalEffect))

  return [...new Set([...effects, ...applied.keys()])].flatMap((effect) => {
    const times = applied.get(effect) ?? 0
    if (!effects.has(effect)) {
      return [`inbox: event ${effect} took effect without a delivery`]
    }
    const isReplaced = times === 0 && recordedOriginals.has(effect)
    return times === 1 || isReplaced ? [] : [`inbox: event ${effect} took effect ${times} times`]
  })
}

/** Finds effects that overtook an earlier message in their FIFO group. Only dead-lettered messages are exempt. */
export function overtakingEffects({ messages, applied }: Evidence): readonly string[] {
  const ranks = new Map([...applied.keys()].map((effect, rank) => [effect, rank]))
  const latest = new Map<string, { readonly effect: string; readonly rank: number }>()
  const queue = messages.flatMap(({ fifo, ...message }) => (fifo === undefined ? [] : [{ ...message, ...fifo }]))

  return queue
    .toSorted((a, b) => a.sequenceNumber - b.sequenceNumber)
    .flatMap(({ effect, group, wasDead }) => {
      const rank = ranks.get(effect)
      // An effect's first message determines its position.
      ranks.delete(effect)
      if (rank === undefined || wasDead) {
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
export function untriedCases({ scenario, keyBatches, consumerFaults, deadLetters }: Evidence): readonly string[] {
  const faultCounts = scenario.consumers ? Object.entries({ ...consumerFaults, 'dead letter': deadLetters }) : []
  return [
    ...(keyBatches === 0 ? ['no batch held two messages of a key'] : []),
    ...faultCounts.filter(([, times]) => times === 0).map(([fault]) => `no consumer met this fault: ${fault}`),
  ]
}
