import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { SqlError } from '../../../../src/core/model/errors.js'
import type { SqlDatabase } from '../../../../src/core/ports/index.js'
import type { SqsOverrides } from '../../../../src/destinations/sqs/redrive.js'
import { isUnresolved } from '../../../../src/operations/actions/execute.js'
import { changeConsumerEvents } from '../../../../src/operations/consumers/change-events.js'
import { followRetry, previewRetry, startRetry } from '../../../../src/operations/consumers/retry-dead-letters.js'
import { applyConsumerChange } from '../../../../src/store/consumers/consumer-actions.js'
import { readKnownConsumers } from '../../../../src/store/consumers/known-consumers.js'
import { isSkip } from '../../../../src/store/consumers/outcome.js'
import { readOutcomes } from '../../../../src/store/consumers/read-outcomes.js'
import { entryName } from '../../../support/deliveries/judge.js'
import type { Random } from '../random.js'
import { effectName, type Repairs } from './effects.js'

const AUDIT = { actor: 'chaos', reason: 'chaos' }
/** The share of received messages that the operator tries to discard while their handler may be running. */
const DISCARD_RATE = 0.2

/** An event at a consumer, which has its destination's name. */
export interface ConsumerEvent {
  readonly consumer: string
  readonly id: string
}

/** Discards, reopens and retries consumers' events through the operations of the CLI. */
export class ConsumerOperator {
  /** The errors that no injected fault explains. */
  readonly failures: string[] = []
  readonly #seen = new Map<string, ConsumerEvent>()
  readonly #discarded = new Set<string>()
  readonly #reopened = new Map<string, ConsumerEvent>()
  readonly #running = new Set<Promise<void>>()
  #isMeddling: boolean

  constructor(
    private readonly database: SqlDatabase,
    private readonly random: Random,
    isOn: boolean,
  ) {
    this.#isMeddling = isOn
  }

  /** Called for each received message. Sometimes races its handler with a discard, and then with a reopen. */
  observe(event: ConsumerEvent, canDiscard: boolean): void {
    this.#seen.set(entryName(event.id, event.consumer), event)
    if (!this.#isMeddling || !canDiscard || this.#running.size >= 3 || !this.random.chance(DISCARD_RATE)) {
      return
    }

    const running = this.#discard(event, { delayMs: this.random.integer(0, 200), reopens: this.random.chance(0.3) })
      .catch((error: unknown) => {
        if (
          !isUnresolved(error) &&
          !(error instanceof SqlError && error.kind !== 'permanent') &&
          !isUnknownName(error)
        ) {
          this.failures.push(`a discard or reopen failed: ${String(error)}`)
        }
      })
      .finally(() => this.#running.delete(running))
    this.#running.add(running)
  }

  /** Ends the random actions. Then discards dead letters and reopens the first, so that every run has both. */
  async finish(deadLetters: readonly ConsumerEvent[]): Promise<void> {
    this.#isMeddling = false
    await Promise.all(this.#running)
    for (const [index, event] of deadLetters.entries()) {
      await this.#discard(event, { delayMs: 0, reopens: index === 0 })
    }
  }

  async retry(consumer: string, queueArn: string, sqs: SqsOverrides): Promise<void> {
    const context = { database: this.database, schema: 'outbox', sqs }
    const preview = await previewRetry(context, { consumer, queueArn })

    // Follow the refusal's advice. The rig then retries again.
    const ids = preview.refusals.flatMap((refusal) =>
      refusal.cause === 'repeated-replay' || refusal.cause === 'duplicate-deliveries' ? refusal.examples : [],
    )
    if (ids.length > 0) {
      await this.#change('discard', consumer, ids)
      return
    }

    const redrive = await startRetry(context, preview, { ...AUDIT, outOfOrder: true })
    if (redrive !== null) {
      await followRetry(context, redrive, () => undefined)
    }
  }

  /** Reads what the product shows for each received event. The consumers must have stopped. */
  async readRepairs(): Promise<Repairs> {
    // A consumer may have skipped and deleted a message before its reopen. This changes no other event.
    for (const { consumer, id } of this.#reopened.values()) {
      const change = { action: 'discard', filter: { consumer }, ids: [id], request: randomUUID() } as const
      await applyConsumerChange(this.database, 'outbox', { ...change, ...AUDIT })
    }

    const ids = [...this.#seen.values()].map(({ id }) => id)
    const results = await readOutcomes(this.database, 'outbox', await readKnownConsumers(this.database, 'outbox'), ids)
    const states = new Map<string, string | undefined>()
    const skipped = new Set<string>()
    for (const [entry, { consumer, id }] of this.#seen) {
      const { outcomes, facts } = results.get(id)!
      const { entries = [] } = facts.get(consumer) ?? {}
      states.set(entry, outcomes.find(({ name }) => name === consumer)?.state)
      for (const { replayId } of entries.filter((record) => isSkip(record, entries))) {
        skipped.add(effectName(entry, replayId))
      }
    }
    return { states, skipped, discarded: this.#discarded, reopened: new Set(this.#reopened.keys()) }
  }

  async #discard(event: ConsumerEvent, { delayMs, reopens }: { delayMs: number; reopens: boolean }): Promise<void> {
    const { consumer, id } = event
    await pause(delayMs)
    if (!(await this.#change('discard', consumer, [id]))) {
      return
    }
    this.#discarded.add(entryName(id, consumer))

    // The skip of a replay can't be restored after its reopen, so leave those alone.
    if (reopens && (await this.#hasOnlyOriginal(event))) {
      this.#reopened.set(entryName(id, consumer), event)
      await this.#change('reopen', consumer, [id])
    }
  }

  async #hasOnlyOriginal({ consumer, id }: ConsumerEvent): Promise<boolean> {
    const sql = 'SELECT replay_id FROM outbox.inbox_events WHERE consumer = :consumer AND event_id = :id'
    const { rows } = await this.database.execute({ sql, parameters: { consumer, id }, repeatable: true })
    return rows.every((row) => row['replay_id'] === '' || row['replay_id'] === 'discarded:')
  }

  async #change(action: 'discard' | 'reopen', consumer: string, ids: readonly string[]): Promise<boolean> {
    const intent = { action, filter: { consumer, ids }, limit: Infinity }
    return (await changeConsumerEvents(this.database, 'outbox', intent, AUDIT)).events > 0
  }
}

/** The outbox doesn't know an undeclared consumer until it has recorded something. */
const isUnknownName = (error: unknown): boolean => (error as { readonly setting?: string }).setting === '--consumer'
