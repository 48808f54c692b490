// A model of ADR 62: which events are missed, and which of them a replay sends. Times are in simulated minutes.

export const DAY = 1440

/** The receipt of an original queue row. The model ignores the receipts of replays. */
interface Receipt {
  readonly destination: string
  readonly at: number
  readonly outcome: 'delivered' | 'discarded' | 'rerouted'
}

export interface ModelEvent {
  readonly id: string
  readonly type: string
  readonly writtenAt: number
  readonly queuedAt: Set<string>
  readonly receipts: Receipt[]
}

/** `unsure` means that the model's clock is too coarse to decide between `pruned` and `replay`. */
type Verdict = 'not-missed' | 'discarded' | 'early' | 'pruned' | 'unsure' | 'replay'

/** A consumer of a shared destination. The destination for its own queue has the consumer's name. */
export class ModelConsumer {
  isSubscribed = true
  /** When each declared type takes effect. */
  readonly starts = new Map<string, number>()
  records: { readonly id: string; readonly replayId: string; readonly at: number }[] = []
  /** Unlike its records, a consumer's effects are never pruned. */
  readonly appliedIds = new Set<string>()
  /** How far the monitor may have moved this consumer's position while each type wasn't declared. */
  readonly #passedUntil = new Map<string, number>()

  constructor(
    readonly name: string,
    readonly source: string,
    readonly types: readonly string[],
  ) {}

  /** Records a run of the monitor that checked the receipts before `until`. */
  noteScan(until: number): void {
    for (const type of this.types.filter((name) => !this.starts.has(name))) {
      this.#passedUntil.set(type, Math.max(until, this.#passedUntil.get(type) ?? -Infinity))
    }
  }

  /** Returns whether a miss must be reported. The scan doesn't return to the receipts that it has passed. */
  mustReport(event: ModelEvent): boolean {
    const passedUntil = this.#passedUntil.get(event.type) ?? -Infinity
    return !this.appliedIds.has(event.id) && event.receipts.some(({ at }) => at >= passedUntil)
  }

  /** Returns whether the event is missed if only the receipts before `until` are old enough to check. */
  hasMissed(event: ModelEvent, until: number): boolean {
    return this.judge(event, until) !== 'not-missed' && event.receipts.every(({ at }) => at < until)
  }

  /** Returns what a replay does with an event. `source` is the value of `--destination`. */
  judge(event: ModelEvent, now: number, source?: string): Verdict {
    const start = this.starts.get(event.type) ?? Infinity
    const isRelevant = (destination: string) => source === undefined || destination === source
    const receipts = event.receipts.filter(({ destination }) => isRelevant(destination))
    const deliveries = receipts.filter(({ outcome }) => outcome === 'delivered')
    const isRecorded = this.records.some(({ id }) => id === event.id)

    if (isRecorded || [...event.queuedAt].some(isRelevant) || deliveries.every(({ at }) => at < start)) {
      return 'not-missed'
    }
    if (receipts.some(({ outcome }) => outcome === 'discarded')) {
      return 'discarded'
    }
    if (deliveries.some(({ at }) => at < start)) {
      return 'early'
    }

    const prunedUntil = Math.min(now - DAY, ...this.records.map(({ at }) => at))
    if (event.writtenAt === prunedUntil) {
      return 'unsure'
    }
    return event.writtenAt < prunedUntil ? 'pruned' : 'replay'
  }
}
