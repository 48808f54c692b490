// Calls the writer for an attempt, and tracks which events the caller expects a commit to store.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { NewEvent } from '../../../src/client/writer/new-event.js'
import type { Attempt, CallState, Game } from './attempt.js'
import { EXISTING_KEY } from './database.js'
import { canFailAfterStoring, mayCommitWithout } from './limits.js'
import type { WriteStep } from './plans.js'

export interface Write {
  readonly step: WriteStep
  readonly tx: unknown
  /** Each mark becomes the type of one event. */
  readonly marks: readonly string[]
}

export class Writes {
  /** The errors with which the writer rejected defective writes. */
  readonly rejections = new Set<unknown>()
  /** Whether the writer accepted a defective write. */
  hasAcceptedDefect = false
  /** Whether an earlier attempt left this one without its events. */
  hasLostEvents = false
  /** Whether the caller ignored an error and then removed the events from the object outside the callback. */
  hasTakenEventsAfterError = false

  readonly #pending = new Set<Write>()
  readonly #awaitedLater: { readonly write: Write; readonly result: Promise<unknown> }[] = []

  constructor(
    private readonly game: Game,
    private readonly state: CallState,
    private readonly attempt: Attempt,
  ) {}

  async run(write: Write): Promise<void> {
    try {
      await this.#callWriter(write).result
    } catch (error) {
      this.#forget(write)
      throw error
    }
  }

  /** Starts a write that the caller doesn't await immediately. */
  start(write: Write): void {
    const { attempt } = this
    const { handling } = write.step
    const isBehindAnotherWrite = this.#pending.size > 0
    const { result, failure } = this.#callWriter(write)
    this.#pending.add(write)

    const recorded = failure.then((error) => {
      this.#pending.delete(write)
      const isHandledRejection = this.rejections.has(error) && handling !== 'ignored' && !attempt.hasReturned
      if (error !== undefined && !isHandledRejection) {
        attempt.errors.push(error)
      }
    })
    attempt.overlappingCalls.push(recorded)

    if (handling === 'caught') {
      result.catch(() => {
        if (!attempt.hasReturned || mayCommitWithout(write.step, { isBehindAnotherWrite })) {
          this.#forget(write)
        }
      })
    } else if (handling === 'awaited later') {
      this.#awaitedLater.push({ write, result })
    }
  }

  /** Returns whether the mark belongs to a write that might not have reached the database yet. */
  isPending(mark: string): boolean {
    return [...this.#pending].some(({ marks }) => marks.includes(mark))
  }

  /** Awaits the writes that the caller awaits at the end of its function. */
  async awaitEarlier(onError: (error: unknown) => void): Promise<void> {
    for (const { write, result } of this.#awaitedLater) {
      await result.catch((error: unknown) => {
        if (canFailAfterStoring(this.game, write.step)) {
          throw error
        }
        this.#forget(write)
        onError(error)
      })
    }

    // Any other write that fails without a database call must clearly do so before the function returns.
    if (this.attempt.overlappingCalls.length > 0) {
      await nextTurn()
    }
  }

  /** `failure` resolves to the write's error, if any. */
  #callWriter(write: Write) {
    const { step, tx, marks } = write
    const result = this.game.driver.outbox.write(tx, this.#takeEvents(write))
    this.attempt.kept.push(...marks.slice(step.key === 'existing' ? 1 : 0))

    // Avoid the result's own `then` because the library treats a call to it as an `await`.
    const failure = Promise.prototype.then.call(
      result,
      () => {
        this.hasAcceptedDefect ||= step.defect !== undefined
      },
      (error: Error) => {
        if (step.defect !== undefined && error.name === 'InvalidEventError') {
          this.rejections.add(error)
        }
        return error
      },
    )
    return { result, failure }
  }

  #takeEvents(write: Write): NewEvent[] {
    if (this.game.plan.hasOutsideEvents === true) {
      this.hasLostEvents = this.state.areOutsideEventsTaken
      this.hasTakenEventsAfterError = !this.hasLostEvents && this.attempt.errors.length > 0
      this.state.areOutsideEventsTaken = true
    }
    return this.hasLostEvents ? [] : buildEvents(write, this.game)
  }

  #forget({ marks }: Write): void {
    this.attempt.kept = this.attempt.kept.filter((mark) => !marks.includes(mark))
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
  const idempotencyKey = { none: undefined, new: `${id}/${marks[0]}`, existing: EXISTING_KEY }[key]
  const common = {
    aggregateId: String(id),
    payload: { text: plan.text },
    ...(isOrdered && { orderingKey: String(id) }),
  }

  const events = marks.map((eventType, index) => ({ ...common, eventType, ...(index === 0 && { idempotencyKey }) }))
  return defect === undefined ? events : [...events, ...defectiveEvents[defect]()]
}
