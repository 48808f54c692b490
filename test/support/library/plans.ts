// A plan is a service or consumer transaction with one injected fault. More faults would end most plans too early.

/**
 * The second client is an AWS SDK client that shares the `transactionId`. Drivers without a second client send all
 * statements themselves.
 */
export type Sender = 'driver' | 'second client'

/** The caller inserts an application row or sets a variable. See statements.ts for the SQL. */
export interface StatementStep {
  readonly kind: 'statement'
  readonly by: Sender
  readonly verb: 'INSERT' | 'INSERT RETURNING' | 'CALL' | 'SET'
}

export interface WriteStep {
  readonly kind: 'write'
  readonly events: number
  /** The idempotency key of the first event. With `repeated`, the call has another event with the same key. */
  readonly key: 'none' | 'new' | 'existing' | 'repeated'
  /** Whether the caller passes `{ onDuplicate: 'skip' }`. */
  readonly skipsDuplicates: boolean
  readonly isOrdered: boolean
  /** Why the writer must reject the call. Only `/data-api` limits the size of a request. */
  readonly defect?: 'invalid field' | 'oversized event' | 'oversized request' | 'oversized after encoding' | undefined
  /** What the caller does instead of awaiting the call immediately. `caught` is `write(...).catch(log)`. */
  readonly handling?: 'ignored' | 'caught' | 'awaited later' | undefined
}

/** After an error in `steps`, the caller rolls back to the savepoint and continues. */
export interface SavepointStep {
  readonly kind: 'savepoint'
  readonly by: Sender
  readonly steps: readonly Step[]
  readonly end: 'release' | 'roll back'
  /** Whether the caller uses its library's nested transactions, if there are any, instead of SQL. */
  readonly isNested: boolean
}

export type Step =
  | StatementStep
  | WriteStep
  | SavepointStep
  /** The caller passes `members` to `Promise.all`. */
  | { readonly kind: 'all'; readonly members: readonly (StatementStep | WriteStep)[] }
  /** `steps` are the effect of `inbox.once`. */
  | { readonly kind: 'once'; readonly event: 'a' | 'b'; readonly steps: readonly Step[] }
  /** The caller sends a statement that can end the transaction. Without `/data-api`, `tx.commit()` sends `COMMIT`. */
  | { readonly kind: 'control'; readonly action: ControlAction }

export type ControlAction =
  | 'BEGIN'
  | 'COMMIT'
  | 'ROLLBACK'
  | 'COMMIT AND CHAIN'
  | 'ROLLBACK AND CHAIN'
  | 'DDL'
  | 'tx.commit()'

/** The part of a call that's lost. A failover loses both the request and its transaction. */
export type Loss = 'response' | 'request' | 'transaction'

/** The client gives up on a call that's waiting for a lock, and the server runs the call after the lock is released. */
export interface ClientTimeout {
  readonly kind: 'client timeout'
  readonly at: number
  /** The call that waits. `record` is the `INSERT` that `inbox.handle` sends before it runs the handler. */
  readonly call: 'statement' | 'write' | 'record'
  /** With `timer`, the caller races the call against its own timer. Only `pg` has `query_timeout`. */
  readonly method: 'query_timeout' | 'timer'
  /** The number of statements that reach `query_timeout`, including the ones that are queued behind the first. */
  readonly statements: number
  /** Who uses the pool next. */
  readonly nextRole: Role
}

/** AWS throttles a call, and `createRdsDataClient()` retries it. */
export interface Throttling {
  readonly kind: 'throttling'
  readonly at: number
  /** `next` is whichever call follows, such as a savepoint's rollback or the commit. The caller always awaits it. */
  readonly call: 'statement' | 'write' | 'next'
  readonly times: number
  /** When the caller starts its next step. It awaits the call at the end of its function. */
  readonly callerContinues: 'after the call' | 'before the retry' | 'before the response'
}

/** A fault injected into the first attempt. `at` selects a point before a step or at the end of a list of steps. */
export type PlannedFault =
  | { readonly kind: 'none' }
  | { readonly kind: 'duplicate key' | 'locked row' | 'deadlock'; readonly at: number; readonly by: Sender }
  /** The driver's next call is lost. */
  | { readonly kind: 'lost call'; readonly at: number; readonly loss: Loss }
  | { readonly kind: 'lost commit'; readonly loss: Loss }
  /** A handler that `stalls` waits until the deadline has passed, and then continues. */
  | { readonly kind: 'deadline'; readonly at: number; readonly ms: number; readonly stalls: boolean }
  /** A handler that `returnsError` returns its error instead. */
  | { readonly kind: 'caller throws'; readonly returnsError: boolean }
  | ClientTimeout
  | Throttling

/** A comment in each statement, as SQL generators and tracers add. */
export interface SqlComment {
  readonly position: 'before' | 'after' | 'after the first word' | 'between all words'
  /** PostgreSQL has no `#` comments, so it gets `--` instead. */
  readonly marker: '/*' | '--' | '#'
  readonly text: string
}

/** A consumer's steps are its handler. Its event is delivered twice. */
export type Role = 'service' | 'consumer'

export interface Plan {
  readonly role: Role
  readonly steps: readonly Step[]
  readonly trouble: PlannedFault
  /** Whether a service calls its library's methods to begin and commit, instead of passing a callback. */
  readonly isManual: boolean
  /** Whether the caller catches the error of a statement or a write, and continues. */
  readonly catchesErrors: boolean
  /** Without this, the driver sends all steps. */
  readonly usesSecondClient: boolean
  readonly comment: SqlComment | undefined
  /** A string in each statement and payload. */
  readonly text: string
  /** Only `/data-api` has this option, which lets it run a service's callback again. */
  readonly maxAttempts: number | undefined
  /** Whether a consumer receives a `replay --again` of its event, and only then the original. */
  readonly isReplay: boolean
}

/** Counts the points where a fault can be injected. */
export const countFaultPoints = (steps: readonly Step[]): number =>
  steps.reduce((count, step) => count + 1 + ('steps' in step ? countFaultPoints(step.steps) : 0), 1)

/** Returns whether the caller might start another call before this step has finished. */
export const isOverlapping = (step: Step): boolean =>
  step.kind === 'all' || (step.kind === 'write' && step.handling !== undefined)

/** Returns whether the caller starts its next step while a throttled call is in progress. */
export const overlapsThrottledCall = (trouble: PlannedFault): boolean =>
  trouble.kind === 'throttling' && trouble.call !== 'next' && trouble.callerContinues !== 'after the call'

export const isNeverAwaited = (step: Step): step is WriteStep & { readonly handling: 'ignored' | 'caught' } =>
  step.kind === 'write' && (step.handling === 'ignored' || step.handling === 'caught')

export const hasControlStep = ({ steps }: Plan): boolean => steps.some(({ kind }) => kind === 'control')

export const exceedsRequestSize = ({ defect }: WriteStep): boolean =>
  defect === 'oversized request' || defect === 'oversized after encoding'

/** Returns a copy of the steps with `change` applied to each write, at any depth. */
export function mapWrites(steps: readonly Step[], change: (write: WriteStep) => WriteStep): Step[] {
  return steps.map((step) => {
    if (step.kind === 'all') {
      return { ...step, members: step.members.map((member) => (member.kind === 'write' ? change(member) : member)) }
    }
    if ('steps' in step) {
      return { ...step, steps: mapWrites(step.steps, change) }
    }
    return step.kind === 'write' ? change(step) : step
  })
}
