// Each row, event and inbox record has a mark, such as "event 3 of attempt 1", that identifies it in the database.
import { setTimeout as sleep } from 'node:timers/promises'
import type { DataApiTransaction } from '../../../src/client/drivers/data-api.js'
import { EXISTING_KEY, type PlanDatabase } from './database.js'
import type { Driver } from './drivers.js'
import { countFaultPoints, type Loss, type Plan, type Sender, type Step, type PlannedFault } from './plans.js'

export interface Game {
  readonly database: PlanDatabase
  readonly driver: Driver
  readonly plan: Plan
  /** Distinguishes this plan's rows from other plans' rows. */
  readonly id: number
}

/** Runs a plan's steps once as the transaction callback and records what the caller observed. */
export class Attempt {
  /**
   * The marks of the steps that succeeded and were not rolled back to a savepoint. A commit must store exactly these.
   */
  kept: string[]
  /** The errors that the caller got. */
  readonly errors: unknown[] = []
  /** The value of `kept` when a deadlock occurred. */
  keptAtDeadlock: readonly string[] | undefined
  /** The marks for which `inbox.once` returned `handled: true` despite a deadlock in the effect. */
  readonly handledDespiteDeadlock: string[] = []
  /** Recorded events that `inbox.once` handled again, and new events that it skipped. */
  readonly misjudged: string[] = []
  /** Whether the caller's function has returned. */
  hasReturned = false
  /** Whether a call was lost after that, which may have been the commit. */
  mayHaveLostCommit = false
  /** Whether the caller knows that it ended the transaction. */
  hasEndedEarly = false

  #keptAtBegin: readonly string[] = []
  #markCount = 0
  #pointsUntilFault: number
  #pendingLoss: Loss | undefined

  constructor(
    private readonly game: Game,
    private readonly tx: unknown,
    private readonly number: number,
    private readonly trouble: PlannedFault,
  ) {
    this.kept = game.plan.role === 'consumer' ? ['record of message'] : []
    this.#pointsUntilFault = 'at' in trouble ? trouble.at % countFaultPoints(game.plan.steps) : Infinity
  }

  async run(): Promise<void> {
    const { trouble } = this
    await this.#runSteps(this.game.plan.steps).catch((error: unknown) => {
      this.errors.push(error)
      throw error
    })
    if (trouble.kind === 'caller throws') {
      throw new Error('the caller throws')
    }

    this.hasReturned = true
    this.mayHaveLostCommit = trouble.kind === 'lost commit' || this.#pendingLoss !== undefined
    if (trouble.kind === 'lost commit') {
      this.game.driver.lose('commit', trouble.loss)
    } else {
      this.#loseNextCallIfDue()
    }
  }

  async #runSteps(steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      await this.#injectFaultIfDue()
      if (step.kind === 'statement') {
        await this.#runStatement(step).catch(this.#catchIfPlanned)
      } else if (step.kind === 'write') {
        await this.#write(step).catch(this.#catchIfPlanned)
      } else if (step.kind === 'savepoint') {
        await this.#inSavepoint(step)
      } else if (step.kind === 'control') {
        await this.#control(step)
      } else {
        await this.#once(step)
      }
    }
    await this.#injectFaultIfDue()
  }

  async #runStatement({ by, verb }: Step & { kind: 'statement' }): Promise<void> {
    if (verb === 'SET') {
      await this.#sendStep(
        by,
        this.game.database.engine === 'mysql' ? "SET @tenant = 'a'" : "SET LOCAL app.tenant = 'a'",
      )
      return
    }

    const mark = this.#newMark('row')
    await this.#sendStep(
      by,
      `${verb === 'CALL' ? 'CALL add_mark' : 'INSERT INTO marks VALUES '}(${this.game.id}, '${mark}')`,
    )
    this.kept.push(mark)
  }

  async #write({ events, key, isOrdered }: Step & { kind: 'write' }): Promise<void> {
    const { driver, id } = this.game
    const marks = Array.from({ length: events }, () => this.#newMark('event'))
    const idempotencyKey = { none: undefined, new: `${id}/${marks[0]}`, existing: EXISTING_KEY }[key]
    const common = { aggregateId: String(id), payload: {}, ...(isOrdered && { orderingKey: String(id) }) }

    this.#loseNextCallIfDue()
    await driver.outbox.write(
      this.tx,
      marks.map((eventType, index) => ({ ...common, eventType, ...(index === 0 && { idempotencyKey }) })),
    )
    this.kept.push(...marks.slice(key === 'existing' ? 1 : 0))
  }

  async #inSavepoint({ by, steps, end }: Step & { kind: 'savepoint' }): Promise<void> {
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
      this.errors.push(error)
    }
    await this.#sendStep(by, `ROLLBACK TO SAVEPOINT ${name}`)
    this.kept = keptBefore
  }

  /** The caller expects a `ROLLBACK` to undo only the steps after its own `BEGIN`. */
  async #control({ action }: Step & { kind: 'control' }): Promise<void> {
    const { driver, database } = this.game
    if (action === 'tx.commit()' && driver.name === '/data-api') {
      this.#loseNextCallIfDue()
      await (this.tx as DataApiTransaction).commit().then(() => (this.hasEndedEarly = true), this.#catchIfPlanned)
      return
    }

    const sql = action === 'DDL' ? 'DROP TABLE IF EXISTS missing' : action.replace('tx.commit()', 'COMMIT')
    await this.#sendStep('driver', sql)
    this.hasEndedEarly ||= database.engine === 'mysql' || sql === 'COMMIT' || sql === 'ROLLBACK'
    if (action === 'BEGIN') {
      this.#keptAtBegin = [...this.kept]
    } else if (action === 'ROLLBACK') {
      this.kept = [...this.#keptAtBegin]
    }
  }

  /** The caller never ignores an error from `inbox.once` because the manual requires a rollback. */
  async #once({ event, steps }: Step & { kind: 'once' }): Promise<void> {
    const mark = `record of ${event}`
    const isNew = !this.kept.includes(mark)
    const hadDeadlock = this.keptAtDeadlock !== undefined

    this.#loseNextCallIfDue()
    const { handled } = await this.game.driver.inbox.once(this.tx, `${event}/${this.game.id}`, () => {
      this.kept.push(mark)
      return this.#runSteps(steps)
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
      this.keptAtDeadlock = [...this.kept]
    }
    if ('by' in trouble) {
      await this.game.database.fail(trouble.kind, (sql) => this.#send(trouble.by, sql)).catch(this.#catchIfPlanned)
    }
  }

  #sendStep(by: Sender, sql: string): Promise<unknown> {
    const { usesSecondClient, comment } = this.game.plan
    return this.#send(usesSecondClient ? by : 'driver', comment + sql)
  }

  #send(by: Sender, sql: string): Promise<unknown> {
    const { driver } = this.game
    if (by === 'second client' && driver.sendBySecondClient !== undefined) {
      return driver.sendBySecondClient(this.tx, sql)
    }
    this.#loseNextCallIfDue()
    return driver.send(this.tx, sql)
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
    this.errors.push(error)
  }

  #newMark(kind: 'row' | 'event'): string {
    return `${kind} ${++this.#markCount} of attempt ${this.number}`
  }
}
