// A plan is a service or consumer transaction with one injected fault. More faults would end most plans too early.
import fc from 'fast-check'

/**
 * The second client is an AWS SDK client that shares the `transactionId`. Drivers without a second client send all
 * statements themselves.
 */
export type Sender = 'driver' | 'second client'

export type Step =
  /** The caller inserts an application row, directly or through a procedure, or sets a variable. */
  | { readonly kind: 'statement'; readonly by: Sender; readonly verb: 'INSERT' | 'CALL' | 'SET' }
  /** `key` is the idempotency key of the first event. */
  | {
      readonly kind: 'write'
      readonly events: number
      readonly key: 'none' | 'new' | 'existing'
      readonly isOrdered: boolean
    }
  /** After an error in `steps`, the caller rolls back to the savepoint and continues. */
  | {
      readonly kind: 'savepoint'
      readonly by: Sender
      readonly steps: readonly Step[]
      readonly end: 'release' | 'roll back'
    }
  /** `steps` are the effect of `inbox.once`. */
  | { readonly kind: 'once'; readonly event: 'a' | 'b'; readonly steps: readonly Step[] }
  /** The caller sends a statement that can end the transaction. Without `/data-api`, `tx.commit()` sends `COMMIT`. */
  | { readonly kind: 'control'; readonly action: ControlAction }

type ControlAction = 'BEGIN' | 'COMMIT' | 'ROLLBACK' | 'COMMIT AND CHAIN' | 'ROLLBACK AND CHAIN' | 'DDL' | 'tx.commit()'

/** The part of a call that's lost. A failover loses both the request and its transaction. */
export type Loss = 'response' | 'request' | 'transaction'

/** A fault injected into the first attempt. `at` selects a point before a step or at the end of a list of steps. */
export type PlannedFault =
  | { readonly kind: 'none' }
  | { readonly kind: 'duplicate key' | 'locked row' | 'deadlock'; readonly at: number; readonly by: Sender }
  /** The driver's next call is lost. */
  | { readonly kind: 'lost call'; readonly at: number; readonly loss: Loss }
  | { readonly kind: 'lost commit'; readonly loss: Loss }
  /** A handler that `stalls` waits until the deadline has passed, and then continues. */
  | { readonly kind: 'deadline'; readonly at: number; readonly ms: number; readonly stalls: boolean }
  | { readonly kind: 'caller throws' }

export interface Plan {
  /** A consumer's steps are the effect of `inbox.handle`. Its event is delivered again if that throws. */
  readonly role: 'service' | 'consumer'
  readonly steps: readonly Step[]
  readonly trouble: PlannedFault
  /** Whether the caller catches the error of a statement or a write, and continues. */
  readonly catchesErrors: boolean
  /** Without this, the driver sends all steps. */
  readonly usesSecondClient: boolean
  /** A comment to prepend to each statement, as SQL generators often do. */
  readonly comment: string
  /** Whether the caller starts another transaction after ending the first one. */
  readonly hasRestart?: boolean
}

const { constant, constantFrom, record } = fc
const weighted = <Value>(...choices: (readonly [number, fc.Arbitrary<Value>])[]): fc.Arbitrary<Value> =>
  fc.oneof({ withCrossShrink: true }, ...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })))

const by = constantFrom<Sender>('driver', 'second client')
const at = fc.nat(30)
const loss = constantFrom<Loss>('response', 'response', 'response', 'request', 'transaction')

const statement = record({ kind: constant('statement'), by, verb: constantFrom('INSERT', 'INSERT', 'SET', 'CALL') })
const write = record({
  kind: constant('write'),
  events: constantFrom(1, 1, 2),
  key: constantFrom('none', 'none', 'new', 'existing'),
  isOrdered: fc.boolean(),
})

function arbitrarySteps(depth: number, maxLength: number): fc.Arbitrary<Step[]> {
  if (depth === 0) {
    return fc.array(weighted<Step>([1, statement], [1, write]), { minLength: 1, maxLength })
  }
  const steps = arbitrarySteps(depth - 1, 2)
  const savepoint = record({
    kind: constant('savepoint'),
    by,
    steps,
    end: constantFrom('release', 'roll back', 'roll back'),
  })
  const once = record({ kind: constant('once'), event: constantFrom('a', 'b'), steps })
  return fc.array(weighted<Step>([3, statement], [4, write], [2 * depth, savepoint], [1, once]), {
    minLength: 1,
    maxLength,
  })
}

const trouble = weighted<PlannedFault>(
  [1, constant({ kind: 'none' })],
  [1, constant({ kind: 'caller throws' })],
  [2, record({ kind: constantFrom('duplicate key', 'locked row'), at, by })],
  [5, record({ kind: constant('deadlock'), at, by })],
  [2, record({ kind: constant('lost call'), at, loss })],
  [5, record({ kind: constant('lost commit'), loss })],
  [1, record({ kind: constant('deadline'), at, ms: fc.integer({ min: 2, max: 80 }), stalls: fc.boolean() })],
)

/** Only a consumer has a deadline. */
export const plans: fc.Arbitrary<Plan> = record({
  role: constantFrom('service', 'service', 'consumer'),
  // A write between two statements is a common transaction, which the other steps would seldom form.
  steps: weighted<Step[]>([3, arbitrarySteps(2, 3)], [1, fc.tuple(statement, write, statement)]),
  trouble,
  catchesErrors: constantFrom(false, true, true),
  usesSecondClient: fc.boolean(),
  comment: constantFrom('', '-- name: RollbackOrder\n', '/* SELECT */ '),
}).map((plan) => (plan.trouble.kind === 'deadline' ? { ...plan, role: 'consumer' } : plan))

const INSERT: Step = { kind: 'statement', by: 'driver', verb: 'INSERT' }
const control = (action: ControlAction): Step => ({ kind: 'control', action })
const earlyEnd = constantFrom(
  [control('COMMIT')],
  [control('tx.commit()')],
  [control('ROLLBACK')],
  [control('BEGIN')],
  [control('DDL')],
  [control('BEGIN'), INSERT, control('COMMIT')],
  [control('BEGIN'), INSERT, control('ROLLBACK')],
)
const plainSteps = fc.array(weighted<Step>([1, statement], [1, write]), { maxLength: 2 })

/** Plans whose caller changes a row and later ends the transaction. The library can't see a second client do that. */
export const earlyEndPlans: fc.Arbitrary<Plan> = fc
  .tuple(plans, plainSteps, earlyEnd, plainSteps)
  .filter(([plan]) => plan.trouble.kind !== 'deadline')
  .map(([plan, before, end, after]) => ({
    ...plan,
    steps: [INSERT, ...before, ...end, ...after],
    trouble: 'by' in plan.trouble ? { ...plan.trouble, by: 'driver' } : plan.trouble,
    usesSecondClient: false,
  }))

const restart = constantFrom(
  [control('ROLLBACK'), control('BEGIN')],
  [control('ROLLBACK AND CHAIN')],
  [control('COMMIT'), control('BEGIN')],
  [control('COMMIT AND CHAIN')],
)
const mixedSteps = fc
  .array(weighted<readonly Step[]>([4, plainSteps], [2, earlyEnd], [1, restart]), { maxLength: 2 })
  .map((groups) => groups.flat())

/** Plans whose caller restarts the transaction. The steps around the restart may or may not commit some work. */
export const restartPlans: fc.Arbitrary<Plan> = fc
  .tuple(earlyEndPlans, mixedSteps, restart, mixedSteps)
  .map(([plan, before, restartSteps, after]) => ({
    ...plan,
    steps: [...before, ...restartSteps, ...after, INSERT],
    hasRestart: true,
  }))

/** Counts the points where a fault can be injected. */
export const countFaultPoints = (steps: readonly Step[]): number =>
  steps.reduce((count, step) => count + 1 + ('steps' in step ? countFaultPoints(step.steps) : 0), 1)
