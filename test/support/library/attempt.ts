// Each row, event and inbox record has a mark, such as "event 3 of attempt 1", that identifies it in the database.
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import type { DataApiTransaction } from '../../../src/client/drivers/data-api.js'
import type { PlanDatabase } from './database.js'
import type { Driver } from './drivers.js'
import { mustAwaitCalls, mustRethrowFailedStart } from './limits.js'
import { FROM_HELD_ROW, type LockWait } from './lock-wait.js'
import {
  countFaultPoints,
  isNeverAwaited,
  type ClientTimeout,
  type Loss,
  type Plan,
  type PlannedFault,
  type SavepointStep,
  type Sender,
  type StatementStep,
  type Step,
  type Throttling,
  type WriteStep,
} from './plans.js'
import { addComment, buildStatement, insertsRow } from './statements.js'
import { THROTTLED_MARK, type ThrottledCall } from './throttling.js'
import { Writes, type Write } from './writes.js'

export interface Game {
  readonly database: PlanDatabase
  readonly driver: Driver
  readonly plan: Plan
  /** Distinguishes this plan's rows from other plans' rows. */
  readonly id: number
}

/** What the attempts of one call have in common. */
export interface CallState {
  readonly lockWait: LockWait | undefined
  /** Whether the call delivers a replay. */
  readonly isReplay: boolean
}

/** The library rolls back a nested transaction when its callback throws. */
const ROLL_BACK = new Error('the caller rolls back')

/** Runs a plan's steps once as the transaction callback and records what the caller observed. */
export class Attempt {
  /**
   * The marks of the statements that succeeded and of all writes, except those that were rolled back to a savepoint.
   * A commit must store exactly these.
   */
  kept: string[]
  /** The errors that the caller got, except for the writer's expected rejections. */
  readonly errors: unknown[] = []
  /** Whether one of those errors came while no rejected write could explain it. */
  hasUnprovokedError = false
  readonly writes: Writes
  /** The calls that might outlast the caller's function. These promises never reject. */
  readonly overlappingCalls: Promise<unknown>[] = []
  /** The marks that had reached the database when a deadlock occurred. */
  keptAtDeadlock: readonly string[] | undefined
  /** The marks for which `inbox.once` returned `handled: true` despite a deadlock in the effect. */
  readonly handledDespiteDeadlock: string[] = []
  /** Recorded events that `inbox.once` handled again, and new events that it skipped. */
  readonly misjudged: string[] = []
  /** Whether the caller's function has returned. */
  hasReturned = false
  /** Whether a call was lost after that, which may have been the commit. */
  mayHaveLostCommit = false
  /** Whether the caller has made the call on which its client is to give up. */
  hasReachedLock = false
  /** Whether the caller has ended the transaction itself. */
  hasEndedEarly = false

  /** The innermost open transaction. */
  #tx: unknown
  #keptAtBegin: readonly string[] = []
  #markCount = 0
  /** The events whose `inbox.once` effect is running. */
  readonly #runningEvents = new Set<string>()
  /** Whether the caller must not continue after any error because its transaction might be over. */
  #mustRethrow = false
  #pointsUntilFault: number
  #pendingLoss: Loss | undefined
  #throttledCall: ThrottledCall | undefined

  constructor(
    private readonly game: Game,
    private readonly state: CallState,
    readonly outerTx: unknown,
    private readonly number: number,
    private readonly trouble: PlannedFault,
  ) {
    this.#tx = outerTx
    this.writes = new Writes(game, this)
    this.kept = game.plan.role === 'consumer' ? ['record of message'] : []
    this.#pointsUntilFault = 'at' in trouble ? trouble.at % countFaultPoints(game.plan.steps) : Infinity
  }

  get isReplay(): boolean {
    return this.state.isReplay
  }

  /** Whether the transaction has a rejected write that no rollback to a savepoint has undone. */
  get hasRejectedWrite(): boolean {
    return this.kept.some((mark) => this.writes.rejectedMarks.has(mark))
  }

  /** Whether the same is true of a write that failed for any reason. */
  get hasFailedWrite(): boolean {
    return this.kept.some((mark) => this.writes.failedMarks.has(mark))
  }

  noteError(error: unknown): void {
    if (!this.writes.rejections.has(error)) {
      this.errors.push(error)
      this.hasUnprovokedError ||= !this.hasRejectedWrite
    }
  }

  async run(): Promise<Error | undefined> {
    const { trouble, game } = this
    const { steps } = game.plan
    const finalWrites = steps.slice(steps.findLastIndex((step) => !isNeverAwaited(step)) + 1).filter(isNeverAwaited)

    try {
      await this.#runSteps(steps.slice(0, steps.length - finalWrites.length))
      await this.writes.awaitEarlier(this.#catchIfPlanned)
      await this.#throttledCall?.finish().catch((error: unknown) => this.#failThrottledCall(error))
    } catch (error) {
      this.noteError(error)
      // The Data API would reject the rollback during the retry.
      await this.#throttledCall?.finish().catch(() => undefined)
      if (mustAwaitCalls(game)) {
        await Promise.all(this.overlappingCalls)
      }
      throw error
    }

    // Don't await anything after this. Each `await` would give these writes time to fail before the commit starts.
    for (const write of finalWrites) {
      this.writes.start(this.#prepareWrite(write))
    }
    if (trouble.kind === 'caller throws') {
      const error = new Error('the caller throws')
      return trouble.returnsError && game.plan.role === 'consumer' ? error : Promise.reject(error)
    }

    this.hasReturned = true
    this.mayHaveLostCommit = trouble.kind === 'lost commit' || this.#pendingLoss !== undefined
    if (trouble.kind === 'lost commit') {
      this.game.driver.lose('commit', trouble.loss)
    } else {
      this.#loseNextCallIfDue()
    }
    return undefined
  }

  async #runSteps(steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      await this.#injectFaultIfDue()
      if (step.kind === 'write' && step.handling !== undefined) {
        this.writes.start(this.#prepareWrite(step))
      } else if (step.kind === 'statement' || step.kind === 'write') {
        await this.#runCall(step)
      } else if (step.kind === 'all') {
        const calls = step.members.map((member) => this.#runCall(member))
        this.overlappingCalls.push(Promise.allSettled(calls))
        await Promise.all(calls)
      } else if (step.kind === 'savepoint') {
        await this.#inSavepoint(step)
      } else if (step.kind === 'control') {
        await this.#control(step).catch(this.#catchIfPlanned)
      } else {
        await this.#once(step)
      }
    }
    await this.#injectFaultIfDue()
  }

  #runCall(step: StatementStep | WriteStep): Promise<void> {
    const call = step.kind === 'statement' ? this.#runStatement(step) : this.writes.run(this.#prepareWrite(step))
    return call.catch(this.#catchIfPlanned)
  }

  #prepareWrite(step: WriteStep): Write {
    // A defective write never reaches the database.
    if (step.defect === undefined) {
      this.#loseNextCallIfDue()
    }
    return { step, tx: this.#tx, marks: Array.from({ length: step.events }, () => this.#newMark('event')) }
  }

  async #runStatement(step: StatementStep): Promise<void> {
    const { database, plan, id } = this.game
    const mark = this.#newMark('row')
    await this.#sendStep(step.by, buildStatement(step, { engine: database.engine, planId: id, mark, text: plan.text }))
    if (insertsRow(step)) {
      this.kept.push(mark)
    }
  }

  async #inSavepoint(step: SavepointStep): Promise<void> {
    const { driver } = this.game
    // Sequelize 6 gives a nested savepoint the name of its parent, so it doesn't roll back the parent completely.
    const canNest = driver.nest !== undefined && (driver.name !== 'Sequelize' || this.#tx === this.outerTx)
    if (canNest && (step.isNested || driver.rejectsControlSql === true)) {
      return this.#inNestedTransaction(step)
    }

    const { by, steps, end } = step
    const name = `s${++this.#markCount}`
    const keptBefore = [...this.kept]
    await this.#sendStep(by, `SAVEPOINT ${name}`)
    try {
      await this.#runSteps(steps)
      if (end === 'release') {
        await this.#sendStep(by, `RELEASE SAVEPOINT ${name}`)
        return
      }
    } catch (error) {
      if (this.#mustRethrow) {
        throw error
      }
      this.noteError(error)
    }
    await this.#sendStep(by, `ROLLBACK TO SAVEPOINT ${name}`)
    this.kept = keptBefore
  }

  /** The caller can't tell whether the error is its step's or the rollback's, so it continues after both. */
  async #inNestedTransaction({ steps, end }: SavepointStep): Promise<void> {
    const parentTx = this.#tx
    const keptBefore = [...this.kept]
    let running: Promise<void> | undefined
    const runNestedSteps = async (innerTx: unknown): Promise<void> => {
      this.#tx = innerTx
      await this.#runSteps(steps)
      if (end === 'roll back') {
        throw ROLL_BACK
      }
    }

    try {
      await this.game.driver.nest?.(parentTx, (innerTx) => (running = runNestedSteps(innerTx)))
    } catch (error) {
      // Knex reports a failed SAVEPOINT but still runs the callback, whose steps must not get the parent's `tx`.
      await nextTurn()
      await Promise.allSettled([running])

      this.#mustRethrow ||= running === undefined && mustRethrowFailedStart(this.game.driver)
      if (this.#mustRethrow) {
        throw error
      }
      if (error !== ROLL_BACK) {
        this.noteError(error)
      }
      this.kept = keptBefore
    }
    this.#tx = parentTx
  }

  /** The caller expects a `ROLLBACK` to undo only the steps after its own `BEGIN`. */
  async #control({ action }: Step & { kind: 'control' }): Promise<void> {
    const { driver, database } = this.game
    if (action === 'tx.commit()' && driver.name === '/data-api') {
      this.#loseNextCallIfDue()
      await (this.#tx as DataApiTransaction).commit()
      this.hasEndedEarly = true
      return
    }

    const sql = action === 'DDL' ? 'DROP TABLE IF EXISTS missing' : action.replace('tx.commit()', 'COMMIT')
    // The statement takes effect even if its response is lost.
    const canEnd = driver.entry !== 'data-api' && (database.engine === 'mysql' || /^(COMMIT|ROLLBACK)/.test(sql))
    this.hasEndedEarly ||= canEnd
    await this.#sendStep('driver', sql)
    if (action === 'BEGIN') {
      this.#keptAtBegin = [...this.kept]
    } else if (action.startsWith('ROLLBACK')) {
      this.kept = [...this.#keptAtBegin]
    }
  }

  /** The caller never ignores an error from `inbox.once` because the manual requires a rollback. */
  async #once({ event, steps }: Step & { kind: 'once' }): Promise<void> {
    // The inbox rejects a call inside the same event's effect.
    if (this.#runningEvents.has(event)) {
      return this.#runSteps(steps)
    }

    const mark = `record of ${event}`
    const isNew = !this.kept.includes(mark)
    const hadDeadlock = this.keptAtDeadlock !== undefined

    this.#loseNextCallIfDue()
    const { handled } = await this.game.driver.inbox.once(this.#tx, `${event}/${this.game.id}`, () => {
      this.kept.push(mark)
      this.#runningEvents.add(event)
      return this.#runSteps(steps).finally(() => this.#runningEvents.delete(event))
    })

    if (handled !== isNew && !hadDeadlock) {
      this.misjudged.push(event)
    }
    if (handled && !hadDeadlock && this.keptAtDeadlock !== undefined) {
      this.handledDespiteDeadlock.push(mark)
    }
  }

  async #injectFaultIfDue(): Promise<void> {
    const { trouble } = this
    if (this.#pointsUntilFault-- !== 0) {
      return
    }
    if (trouble.kind === 'lost call') {
      this.#pendingLoss = trouble.loss
    }
    if (trouble.kind === 'deadline' && trouble.stalls) {
      await sleep(trouble.ms)
    }
    if (trouble.kind === 'deadlock') {
      this.keptAtDeadlock = this.kept.filter((mark) => !this.writes.isPending(mark))
    }
    if (trouble.kind === 'client timeout' && trouble.call !== 'record') {
      await this.#timeOut(trouble).catch(this.#catchIfPlanned)
    }
    if (trouble.kind === 'throttling') {
      await this.#throttle(trouble)
    }
    if ('by' in trouble) {
      await this.game.database.fail(trouble.kind, (sql) => this.#send(trouble.by, sql)).catch(this.#catchIfPlanned)
    }
  }

  /** The server still runs the call, so a commit stores its mark. */
  async #timeOut({ call }: ClientTimeout): Promise<void> {
    const { id } = this.game
    const lockWait = this.state.lockWait!
    const mark = `${call === 'write' ? 'event' : 'row'} that timed out`

    this.hasReachedLock = true
    this.kept.push(mark)
    await lockWait.race(
      call === 'write'
        ? this.writes.writeMark(this.#tx, mark, lockWait.key)
        : this.#send('driver', `INSERT INTO marks SELECT ${id}, '${mark}' ${FROM_HELD_ROW}`),
    )
  }

  /** The call belongs to the savepoint in which the caller started it, regardless of when it's retried. */
  async #throttle(throttling: Throttling): Promise<void> {
    const { driver, id } = this.game
    const throttler = driver.throttler!
    if (throttling.call === 'next') {
      throttler.throttleNextCall(throttling)
      return
    }

    const mark = `${throttling.call === 'write' ? 'event' : 'row'} ${THROTTLED_MARK}`
    this.kept.push(mark)
    this.#throttledCall = await throttler.start(throttling, () =>
      throttling.call === 'write'
        ? this.writes.writeMark(this.#tx, mark)
        : this.#send('second client', `INSERT INTO marks VALUES (${id}, '${mark}')`),
    )
  }

  /** The caller ignores the error if it has already rolled back the call's savepoint. */
  #failThrottledCall(error: unknown): void {
    const mark = this.kept.find((keptMark) => keptMark.endsWith(THROTTLED_MARK))
    if (mark === undefined) {
      return
    }

    if (mark.startsWith('row')) {
      this.kept.splice(this.kept.indexOf(mark), 1)
    }
    this.#catchIfPlanned(error)
  }

  #sendStep(by: Sender, sql: string): Promise<unknown> {
    const { plan, database } = this.game
    return this.#send(plan.usesSecondClient ? by : 'driver', addComment(sql, plan.comment, database.engine))
  }

  #send(by: Sender, sql: string): Promise<unknown> {
    const { driver } = this.game
    if (by === 'second client' && driver.sendBySecondClient !== undefined) {
      return driver.sendBySecondClient(this.#tx, sql)
    }
    this.#loseNextCallIfDue()
    return driver.send(this.#tx, sql)
  }

  #loseNextCallIfDue(): void {
    if (this.#pendingLoss !== undefined) {
      this.game.driver.lose('next', this.#pendingLoss)
    }
    this.#pendingLoss = undefined
  }

  /**
   * A caller that commits using its own client can't ignore a lost call, because it wouldn't know what it's committing.
   */
  readonly #catchIfPlanned = (error: unknown): void => {
    const { plan, driver } = this.game
    if (!plan.catchesErrors || (driver.name === 'joinTransaction' && this.trouble.kind === 'lost call')) {
      throw error
    }
    this.noteError(error)
  }

  #newMark(kind: 'row' | 'event'): string {
    return `${kind} ${++this.#markCount} of attempt ${this.number}`
  }
}
