// Generates plans. Each family concentrates on combinations that the ordinary plans would seldom form.
import * as fc from 'fast-check'
import type { ControlAction, Loss, Plan, PlannedFault, Role, Sender, SqlComment, Step, WriteStep } from './plans.js'

const { constant, constantFrom, record } = fc
const weighted = <Value>(...choices: (readonly [number, fc.Arbitrary<Value>])[]): fc.Arbitrary<Value> =>
  fc.oneof({ withCrossShrink: true }, ...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })))

const by = constantFrom<Sender>('driver', 'second client')
const at = fc.nat(30)
const loss = constantFrom<Loss>('response', 'response', 'response', 'request', 'transaction')
const role = constantFrom<Role>('service', 'service', 'consumer')

/** Text that changes a statement's meaning if the library mistakes it for SQL. */
const misleadingText = constantFrom(
  'name: RollbackOrder',
  'SELECT',
  'on conflict, retry',
  'done; COMMIT',
  'ROLLBACK TO SAVEPOINT s1',
  "it's (almost) -- RETURNING",
)
const comment = weighted<SqlComment | undefined>(
  [1, constant(undefined)],
  [
    2,
    record({
      position: constantFrom('before', 'after', 'after the first word', 'between all words'),
      marker: constantFrom('/*', '--', '#'),
      text: misleadingText,
    }),
  ],
)
const text = weighted([1, constant('')], [2, misleadingText], [1, constantFrom('/*', '*/', '# "')])

const statement = record({
  kind: constant('statement'),
  by,
  verb: constantFrom('INSERT', 'INSERT', 'INSERT RETURNING', 'SET', 'CALL'),
})
const writeFields = {
  kind: constant('write'),
  events: constantFrom(1, 1, 2),
  key: constantFrom('none', 'none', 'none', 'none', 'new', 'new', 'existing'),
  skipsDuplicates: constant(true),
  isOrdered: fc.boolean(),
}
const write = record(writeFields)
const defect = constantFrom('oversized event', 'oversized request', 'oversized after encoding')
/** The handler of a replay skips duplicates by default, so these don't all fail there. */
const failingWrite = weighted<WriteStep>(
  [
    4,
    record({ ...writeFields, key: constantFrom('existing', 'existing', 'repeated'), skipsDuplicates: constant(false) }),
  ],
  [3, record({ ...writeFields, defect: constant('invalid field') })],
  [2, record({ ...writeFields, defect })],
)
const anyWrite = weighted<WriteStep>([15, write], [1, failingWrite])

function arbitrarySteps(depth: number, maxLength: number): fc.Arbitrary<Step[]> {
  if (depth === 0) {
    return fc.array(weighted<Step>([1, statement], [1, anyWrite]), { minLength: 1, maxLength })
  }
  const steps = arbitrarySteps(depth - 1, 2)
  const once = record({ kind: constant('once'), event: constantFrom('a', 'b'), steps })
  return fc.array(weighted<Step>([3, statement], [4, anyWrite], [2 * depth, arbitrarySavepoint(steps)], [1, once]), {
    minLength: 1,
    maxLength,
  })
}

function arbitrarySavepoint(steps: fc.Arbitrary<Step[]>): fc.Arbitrary<Step> {
  const end = constantFrom('release', 'roll back', 'roll back')
  return record({ kind: constant('savepoint'), by, steps, end, isNested: constantFrom(false, true, true) })
}

const noFault = constant<PlannedFault>({ kind: 'none' })
const callerThrows = record({ kind: constant('caller throws'), returnsError: fc.boolean() })
const transientFault = weighted<PlannedFault>(
  [5, record({ kind: constant('deadlock'), at, by })],
  [2, record({ kind: constant('lost call'), at, loss })],
  [5, record({ kind: constant('lost commit'), loss })],
)
const trouble = weighted<PlannedFault>(
  [1, noFault],
  [2, callerThrows],
  [2, record({ kind: constantFrom('duplicate key', 'locked row'), at, by })],
  [12, transientFault],
  [1, record({ kind: constant('deadline'), at, ms: fc.integer({ min: 2, max: 80 }), stalls: fc.boolean() })],
)

const planFields = {
  role,
  // A write between two statements is a common transaction, which the other steps would seldom form.
  steps: weighted<Step[]>([3, arbitrarySteps(2, 3)], [1, fc.tuple(statement, write, statement)]),
  trouble,
  catchesErrors: constantFrom(false, true, true),
  usesSecondClient: fc.boolean(),
  comment,
  text,
  maxAttempts: constantFrom(undefined, 3),
  isReplay: constantFrom(false, false, true),
  isManual: fc.boolean(),
}

/** Only a consumer has a deadline. */
const resolveRole = (plan: Plan): Plan => (plan.trouble.kind === 'deadline' ? { ...plan, role: 'consumer' } : plan)

const withoutSecondClient = (plan: Plan): Plan => ({
  ...plan,
  trouble: 'by' in plan.trouble ? { ...plan.trouble, by: 'driver' } : plan.trouble,
  usesSecondClient: false,
})

export const plans: fc.Arbitrary<Plan> = record(planFields).map(resolveRole)

const INSERT: Step = { kind: 'statement', by: 'driver', verb: 'INSERT' }
const control = (action: ControlAction): Step => ({ kind: 'control', action })
const controlSteps = constantFrom(
  [control('COMMIT')],
  [control('tx.commit()')],
  [control('ROLLBACK')],
  [control('BEGIN')],
  [control('DDL')],
  [control('BEGIN'), INSERT, control('COMMIT')],
  [control('BEGIN'), INSERT, control('ROLLBACK')],
  [control('COMMIT'), control('BEGIN')],
  [control('ROLLBACK'), control('BEGIN')],
  [control('COMMIT AND CHAIN')],
  [control('ROLLBACK AND CHAIN')],
)
const plainSteps = fc.array(weighted<Step>([1, statement], [1, write]), { maxLength: 2 })

/** Plans whose caller tries to end the transaction halfway. The library can't see a second client do that. */
export const controlPlans: fc.Arbitrary<Plan> = record({
  ...planFields,
  steps: fc.tuple(plainSteps, controlSteps, plainSteps).map((groups) => [INSERT, ...groups.flat()]),
  trouble: weighted<PlannedFault>([1, noFault], [1, callerThrows], [1, trouble]).filter(
    ({ kind }) => kind !== 'deadline',
  ),
}).map(withoutSecondClient)

const riskyWrite = weighted<WriteStep>([1, write], [1, failingWrite])
const savepointOrStatement = weighted<Step>([1, statement], [1, arbitrarySavepoint(plainSteps)])
const failingSteps = fc
  .tuple(plainSteps, failingWrite, fc.array(savepointOrStatement, { maxLength: 1 }))
  .map(([before, step, after]): Step[] => [...before, step, ...after])
const failingSavepoint = arbitrarySavepoint(failingSteps)

/** Plans whose caller continues after a failed write. Only a savepoint from before the write can undo the failure. */
export const failedWritePlans: fc.Arbitrary<Plan> = record({
  ...planFields,
  steps: fc
    .tuple(
      fc.array(savepointOrStatement, { maxLength: 1 }),
      weighted<Step[]>(
        [3, failingSteps],
        [3, fc.tuple(failingSavepoint)],
        [1, fc.tuple(failingWrite, failingSavepoint)],
      ),
      plainSteps,
    )
    .map((groups) => [INSERT, ...groups.flat()]),
  trouble: weighted([4, noFault], [1, trouble]),
}).map(resolveRole)

const unawaitedWrite = fc
  .tuple(riskyWrite, constantFrom('ignored', 'caught', 'caught', 'awaited later'))
  .map(([step, handling]) => ({ ...step, handling }))
const promiseAll = record({
  kind: constant('all'),
  members: fc.array(fc.oneof(statement, write, riskyWrite), { minLength: 2, maxLength: 3 }),
})
const overlappingStep = weighted<Step>([3, unawaitedWrite], [1, promiseAll])

/** Plans whose calls overlap. They have no savepoints because the caller wouldn't know what a rollback undoes. */
export const overlappingPlans: fc.Arbitrary<Plan> = record({
  ...planFields,
  role: constantFrom<Role>('service', 'consumer'),
  steps: fc
    .tuple(
      fc.array(weighted<Step>([3, statement], [1, riskyWrite], [1, overlappingStep]), { maxLength: 2 }),
      overlappingStep,
      weighted<Step[]>([1, constant([])], [1, plainSteps]),
    )
    .map(([before, step, after]) => [...before, step, ...after]),
  trouble: weighted([1, noFault], [1, trouble]),
})
  .map(resolveRole)
  .map(withoutSecondClient)

const timeoutFields = {
  kind: constant('client timeout'),
  at,
  call: constantFrom('statement', 'statement', 'write', 'record'),
  method: constantFrom('query_timeout', 'query_timeout', 'query_timeout', 'timer'),
  statements: constantFrom(1, 2, 2, 2, 3, 10),
  nextRole: role,
}
const timeoutPlanFields = {
  ...planFields,
  role: constantFrom<Role>('consumer', 'consumer', 'consumer', 'service'),
  trouble: record(timeoutFields),
}

/** Plans whose client gives up on a call while the server continues. */
export const timeoutPlans: fc.Arbitrary<Plan> = fc
  .oneof(
    record(timeoutPlanFields),
    // The usual way to survive a timeout is a savepoint with a fallback. Points 1 and 2 are inside the savepoint.
    record({
      ...timeoutPlanFields,
      steps: fc.tuple(arbitrarySavepoint(arbitrarySteps(0, 2)), statement),
      trouble: record({ ...timeoutFields, at: constantFrom(1, 2), call: constantFrom('statement', 'write') }),
    }),
  )
  .map(withoutSecondClient)

const throttlingFields = {
  kind: constant('throttling'),
  at,
  call: constantFrom('statement', 'statement', 'write', 'write', 'next'),
  times: constantFrom(1, 1, 1, 2),
  callerContinues: constantFrom(
    'after the call',
    'before the retry',
    'before the retry',
    'before the response',
    'before the response',
  ),
}
const throttledPlanFields = { ...planFields, trouble: record(throttlingFields) }

/** Plans with a throttled call, which the caller's next steps can overlap. */
export const throttledPlans: fc.Arbitrary<Plan> = fc.oneof(
  record(throttledPlanFields),
  // Points 1 and 2 are inside the savepoint.
  record({
    ...throttledPlanFields,
    steps: fc.tuple(arbitrarySavepoint(arbitrarySteps(0, 2)), fc.oneof(statement, write)),
    trouble: record({ ...throttlingFields, at: constantFrom(1, 2) }),
  }),
)
