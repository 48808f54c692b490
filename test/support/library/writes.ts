// Calls the writer for an attempt. A commit must store the events of every call, even if the call failed.
import type { NewEvent } from '../../../src/client/writer/new-event.js'
import type { WriteOptions } from '../../../src/client/writer/duplicates.js'
import type { Attempt, Game } from './attempt.js'
import { EXISTING_KEY } from './database.js'
import type { WriteStep } from './plans.js'

export interface Write {
  readonly step: WriteStep
  readonly tx: unknown
  /** Each mark becomes the type of one event. */
  readonly marks: readonly string[]
}

export class Writes {
  /** The errors with which the writer rejected the writes that it must reject. */
  readonly rejections = new Set<unknown>()
  /** The marks of those writes. */
  readonly rejectedMarks = new Set<string>()
  /** The marks of all writes that failed. */
  readonly failedMarks = new Set<string>()
  /** Whether the writer accepted a write that it must reject. */
  hasAcceptedDefect = false

  readonly #pending = new Set<Write>()
  readonly #awaitedLater: Promise<unknown>[] = []

  constructor(
    private readonly game: Game,
    private readonly attempt: Attempt,
  ) {}

  async run(write: Write): Promise<void> {
    await this.#callWriter(write).result
  }

  /** Starts a write that the caller doesn't await immediately. */
  start(write: Write): void {
    const { result, failure } = this.#callWriter(write)
    this.#pending.add(write)

    const recorded = failure.then((error) => {
      this.#pending.delete(write)
      if (error !== undefined) {
        this.attempt.noteError(error)
      }
    })
    this.attempt.overlappingCalls.push(recorded)

    if (write.step.handling === 'caught') {
      result.catch(() => undefined)
    } else if (write.step.handling === 'awaited later') {
      this.#awaitedLater.push(result)
    }
  }

  /** Writes the event of a fault. The caller adds its mark to `kept`. */
  writeMark(tx: unknown, mark: string, orderingKey?: string): Promise<unknown> {
    const { driver, id } = this.game
    const event = { eventType: mark, aggregateId: String(id), orderingKey, payload: {} }
    return driver.outbox.write(tx, [event]).catch((error: unknown) => {
      this.failedMarks.add(mark)
      throw error
    })
  }

  /** Returns whether the mark belongs to a write that might not have reached the database yet. */
  isPending(mark: string): boolean {
    return [...this.#pending].some(({ marks }) => marks.includes(mark))
  }

  /** Awaits the writes that the caller awaits at the end of its function. */
  async awaitEarlier(onError: (error: unknown) => void): Promise<void> {
    for (const result of this.#awaitedLater) {
      await result.catch(onError)
    }
  }

  /** `failure` resolves to the write's error, if any. */
  #callWriter(write: Write) {
    const { step, tx, marks } = write
    const { attempt, game } = this
    const skipsDuplicates = step.skipsDuplicates || attempt.isReplay
    // A replay's default doesn't reach the objects of nested transactions.
    const hasOption = step.skipsDuplicates || (attempt.isReplay && tx !== attempt.outerTx)
    const options: WriteOptions = hasOption ? { onDuplicate: 'skip' } : {}
    const mustFail = step.defect !== undefined || (['existing', 'repeated'].includes(step.key) && !skipsDuplicates)

    const result = game.driver.outbox.write(tx, buildEvents(write, game), options)
    attempt.kept.push(...marks.slice(step.key === 'existing' && !mustFail ? 1 : 0))
    if (mustFail) {
      marks.forEach((mark) => this.rejectedMarks.add(mark))
    }

    // Avoid the result's own `then` because the library treats a call to it as an `await`.
    const failure = Promise.prototype.then.call(
      result,
      () => {
        this.hasAcceptedDefect ||= mustFail
      },
      (error: Error) => {
        marks.forEach((mark) => this.failedMarks.add(mark))
        if (mustFail && ['InvalidEventError', 'DuplicateEventError'].includes(error.name)) {
          this.rejections.add(error)
        }
        return error
      },
    )
    return { result, failure }
  }
}

const buildFillers = (count: number, text: string) =>
  Array.from({ length: count }, () => ({ eventType: 'Filler', payload: { text } }))

/** The events to add to a write. A payload is limited to 1,000,000 bytes, and a Data API request to 4 MiB. */
const defectiveEvents: Readonly<Record<NonNullable<WriteStep['defect']>, () => NewEvent[]>> = {
  'invalid field': () => [{ eventType: '', payload: {} }],
  'oversized event': () => buildFillers(1, 'a'.repeat(1_000_000)),
  'oversized request': () => buildFillers(5, 'a'.repeat(900_000)),
  // A quotation mark takes two bytes in the payload and eight in the request.
  'oversized after encoding': () => buildFillers(2, '"'.repeat(270_000)),
}

function buildEvents({ step: { key, isOrdered, defect }, marks }: Write, { id, plan }: Game): NewEvent[] {
  const newKey = `${id}/${marks[0]}`
  const idempotencyKey = { none: undefined, new: newKey, existing: EXISTING_KEY, repeated: newKey }[key]
  const common = {
    aggregateId: String(id),
    payload: { text: plan.text },
    ...(isOrdered && { orderingKey: String(id) }),
  }

  const events = marks.map((eventType, index) => ({ ...common, eventType, ...(index === 0 && { idempotencyKey }) }))
  if (key === 'repeated') {
    events.push({ ...common, eventType: 'Repeated', idempotencyKey })
  }
  return defect === undefined ? events : [...events, ...defectiveEvents[defect]()]
}
