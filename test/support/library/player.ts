import { setTimeout as sleep } from 'node:timers/promises'
import type { HandleOptions } from '../../../src/client/inbox/inbox.js'
import type { ReceivedEvent } from '../../../src/core/model/received-event.js'
import { Attempt, type CallState, type Game } from './attempt.js'
import type { PlanDatabase } from './database.js'
import type { Driver } from './drivers.js'
import { mayLeaveRecordLocked, mustAwaitCalls, ordersRetriedWrites } from './limits.js'
import { LockWait } from './lock-wait.js'
import { exceedsRequestSize, isNeverAwaited, mapWrites, type Plan, type PlannedFault, type Role } from './plans.js'

/** One call of the library: a service's transaction, or one delivery to a consumer. */
export interface Call extends Game {
  /** No fault is injected into a redelivery. */
  readonly trouble: PlannedFault
  /** Each run of the caller's function. A duplicate has none. */
  readonly attempts: readonly Attempt[]
  /** Undefined if the call succeeded. */
  readonly error: unknown
  readonly isSkippedAsDuplicate: boolean
  /** The marks that another connection sees after the call and after `nextTransactions`. */
  readonly stored: readonly string[]
  /** The deliveries that came before this one. */
  readonly earlier: readonly Call[]
  /** Only set for a call with a client timeout. */
  readonly lockWait: LockWait | undefined
  /** The healthy transactions that use the same pool after a client timeout or a failed write. */
  readonly nextTransactions: readonly NextTransaction[]
}

interface NextTransaction {
  readonly error: unknown
  readonly isStored: boolean
}

/** Some libraries never respond to a call that's made after the transaction has ended. */
const MAX_LATE_CALL_MS = 2_000
/** How long a transaction waits for the pool's second connection. */
const MAX_CONNECT_MS = 20_000

const NO_FAULT: PlannedFault = { kind: 'none' }

let plansPlayed = 0

/** Plays a plan and returns its calls. */
export async function play(database: PlanDatabase, driver: Driver, planned: Plan): Promise<readonly Call[]> {
  const plan = adaptToDriver(planned, driver)
  const game: Game = { database, driver, plan, id: ++plansPlayed }
  database.api.requests.length = 0
  const first = await call(game, plan.trouble, [], plan.isReplay)
  if (plan.role === 'service') {
    return [first]
  }

  if (mayLeaveRecordLocked(first)) {
    await database.expireTransactions()
  }
  const calls = [first, await call(game, NO_FAULT, [first], plan.isReplay)]
  return plan.isReplay ? [...calls, await call(game, NO_FAULT, calls, false)] : calls
}

/** Replaces the parts of a plan that don't apply to this driver. */
function adaptToDriver(plan: Plan, driver: Driver): Plan {
  // A consumer that joins its own client's transaction calls `inbox.once`, which is a step of a service.
  const role = driver.name === 'joinTransaction' ? 'service' : plan.role
  const mustAwait = mustAwaitCalls({ driver, plan: { ...plan, role } })
  const steps = mapWrites(plan.steps, (write) => ({
    ...write,
    ...(exceedsRequestSize(write) && driver.entry !== 'data-api' && { defect: 'invalid field' }),
    ...(isNeverAwaited(write) && mustAwait && { handling: 'awaited later' }),
  }))

  let { trouble } = plan
  if (trouble.kind === 'client timeout' && !driver.usesPg) {
    trouble = { ...trouble, method: 'timer' }
  }
  if (trouble.kind === 'client timeout' && trouble.call === 'record') {
    const canTimeOutRecord = role === 'consumer' && trouble.method === 'query_timeout'
    trouble = canTimeOutRecord ? trouble : { ...trouble, call: 'statement' }
  }
  if (trouble.kind === 'throttling' && trouble.call === 'write' && !ordersRetriedWrites(driver)) {
    trouble = { ...trouble, callerContinues: 'after the call' }
  }
  const maxAttempts = driver.name === '/data-api' && role === 'service' && !plan.isManual ? plan.maxAttempts : undefined
  const isManual = plan.isManual && role === 'service' && driver.manualTransaction !== undefined
  return { ...plan, role, steps, trouble, maxAttempts, isManual, isReplay: plan.isReplay && role === 'consumer' }
}

async function call(game: Game, trouble: PlannedFault, earlier: readonly Call[], isReplay: boolean): Promise<Call> {
  const { database, driver, plan, id } = game
  const lockWait = trouble.kind === 'client timeout' ? new LockWait(database, trouble, id) : undefined
  await lockWait?.hold()

  const state: CallState = { lockWait, isReplay }
  const attempts: Attempt[] = []
  let running: Promise<unknown> | undefined
  const work = (tx: unknown): Promise<unknown> => {
    const number = earlier.flatMap((delivery) => delivery.attempts).length + attempts.length + 1
    const attempt = new Attempt(game, state, tx, number, attempts.length === 0 ? trouble : NO_FAULT)
    attempts.push(attempt)
    return (running = attempt.run())
  }

  let error: unknown
  try {
    if (plan.isManual) {
      await driver.manualTransaction?.(work)
    } else if (plan.role === 'service') {
      await driver.transaction(work, plan.maxAttempts === undefined ? undefined : { maxAttempts: plan.maxAttempts })
    } else {
      await driver.deliver(buildMessage(id, isReplay), work, buildHandleOptions(trouble))
    }
  } catch (caughtError) {
    error = caughtError
  }

  // A handler keeps running after its deadline, and so do calls that it didn't await.
  await lockWait?.release()
  await Promise.allSettled([running])
  await waitAtMost(MAX_LATE_CALL_MS, Promise.all(attempts.flatMap(({ overlappingCalls }) => overlappingCalls)))
  driver.stopLosing()

  const hasFailedWrite = attempts.some(({ writes }) => writes.failedMarks.size > 0)
  const mayAffectPool = trouble.kind === 'client timeout' || (hasFailedWrite && earlier.length === 0)
  const nextRole = trouble.kind === 'client timeout' ? trouble.nextRole : 'service'
  const nextTransactions = mayAffectPool ? await runNextTransactions(game, nextRole) : []

  const isSkippedAsDuplicate = error === undefined && attempts.length === 0
  const stored = await database.storedBy(id)
  return { ...game, trouble, attempts, error, isSkippedAsDuplicate, stored, earlier, lockWait, nextTransactions }
}

/** Runs two transactions at the same time so that one of them gets the connection that the plan used. */
function runNextTransactions({ database, driver }: Game, role: Role): Promise<NextTransaction[]> {
  const ids = [++plansPlayed, ++plansPlayed]
  let openCount = 0
  let onAllOpen: () => void
  const allOpen = new Promise<void>((resolve) => (onAllOpen = resolve))

  const run = async (id: number): Promise<NextTransaction> => {
    const work = async (tx: unknown): Promise<void> => {
      if (++openCount === ids.length) {
        onAllOpen()
      }
      await driver.send(tx, `INSERT INTO marks VALUES (${id}, 'row')`)
      await waitAtMost(MAX_CONNECT_MS, allOpen)
      if (openCount < ids.length) {
        throw new Error('the pool has lost a connection')
      }
    }

    const result = role === 'service' ? driver.transaction(work) : driver.inbox.handle(`message/${id}`, work)
    const error = await result.then(
      () => undefined,
      (caughtError: unknown) => caughtError,
    )
    return { error, isStored: (await database.storedBy(id)).includes('row') }
  }
  return Promise.all(ids.map(run))
}

async function waitAtMost(ms: number, promise: Promise<unknown>): Promise<void> {
  const timer = new AbortController()
  await Promise.race([promise, sleep(ms, undefined, { signal: timer.signal })])
  timer.abort()
}

function buildMessage(planId: number, isReplay: boolean): ReceivedEvent {
  const event = { specversion: '1.0', id: `message/${planId}`, type: 'Planned', data: {} } as ReceivedEvent
  return isReplay ? { ...event, replayid: 'repair' } : event
}

function buildHandleOptions(trouble: PlannedFault): HandleOptions {
  if (trouble.kind !== 'deadline') {
    return {}
  }
  return { context: { getRemainingTimeInMillis: () => trouble.ms }, redelivered: trouble.ms % 2 === 0 }
}
