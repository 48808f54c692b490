// A plan is a list of steps. Each step specifies an action and its input.
import * as fc from 'fast-check'
import type { Action } from './actions/action.js'
import { cleanUp, erase, monitor } from './actions/jobs.js'
import { acknowledge, discard, pause, redrive, release, replay, reroute, send } from './actions/operator.js'
import { claim, relay, settle, wait } from './actions/relay.js'
import { deploy, write } from './actions/service.js'

/** Available in every plan. */
const basicActions = { write, claim, settle, relay, wait }
/** Each plan uses only a subset so that those actions interact often. */
const optionalActions = {
  deploy,
  pause,
  send,
  redrive,
  release,
  acknowledge,
  discard,
  reroute,
  replay,
  monitor,
  cleanUp,
  erase,
}

const allActions = { ...basicActions, ...optionalActions }
type Name = keyof typeof allActions

export const actions: Readonly<Record<Name, Action<unknown>>> = allActions

export type Step = {
  [One in Name]: readonly [One, (typeof allActions)[One] extends Action<infer Input> ? Input : never]
}[Name]
export type Plan = readonly Step[]

const MAX_STEPS = 120

const anyStep = fc.oneof(
  ...Object.entries(actions).map(([name, { weight, input }]) => ({
    weight,
    arbitrary: fc.tuple(fc.constant(name), input),
  })),
) as fc.Arbitrary<Step>

const anyPlan = fc
  .tuple(
    fc.array(anyStep, { maxLength: MAX_STEPS, size: 'max' }),
    fc.subarray(Object.keys(optionalActions), { minLength: 4 }),
  )
  .map(([steps, enabledActions]) => steps.filter(([name]) => name in basicActions || enabledActions.includes(name)))

/** Shrinking resumes by removing `size` steps before index `end`. */
interface Progress {
  readonly size: number
  readonly end: number
}

/** Shrinks incrementally. fast-check's arrays start over after each success, which is too slow with a database. */
class Plans extends fc.Arbitrary<Plan> {
  generate(random: fc.Random): fc.Value<Plan> {
    return new fc.Value(anyPlan.generate(random, undefined).value, undefined)
  }

  canShrinkWithoutContext(value: unknown): value is Plan {
    return Array.isArray(value)
  }

  *shrink(
    plan: Plan,
    progress: Progress = { size: Math.ceil(plan.length / 2), end: plan.length },
  ): Generator<fc.Value<Plan>> {
    yield* withFewerSteps(plan, progress)
    yield* withSimplerInput(plan)
    yield* withFewerSteps(plan, { size: 1, end: plan.length })
  }
}

function* withFewerSteps(plan: Plan, from: Progress): Generator<fc.Value<Plan>> {
  for (let size = from.size; size > 0; size = Math.floor(size / 2)) {
    for (let end = size === from.size ? from.end : plan.length; end > 0; end -= size) {
      const start = Math.max(0, end - size)
      yield new fc.Value([...plan.slice(0, start), ...plan.slice(end)], { size, end: start })
    }
  }
}

function* withSimplerInput(plan: Plan): Generator<fc.Value<Plan>> {
  for (const [index, [name, input]] of plan.entries()) {
    for (const { value } of actions[name].input.shrink(input, undefined)) {
      const simpler = plan.map((step, other) => (other === index ? ([name, value] as Step) : step))
      yield new fc.Value(simpler, { size: 0, end: 0 })
    }
  }
}

export const plans: fc.Arbitrary<Plan> = new Plans()
