import * as fc from 'fast-check'
import type { World } from '../world.js'

/** An action by a service, relay, operator or job. It calls the outbox and reports the facts to the world. */
export interface Action<Input> {
  /** An action with twice the weight is generated twice as often. */
  readonly weight: number
  readonly input: fc.Arbitrary<Input>
  run(world: World, input: Input): Promise<void>
}

/** A failure shrinks towards the first value of each field, so that should be the most ordinary one. */
export function action<Input>(
  weight: number,
  fields: { readonly [Field in keyof Input]: fc.Arbitrary<Input[Field]> },
  run: (world: World, input: Input) => Promise<void>,
): Action<Input> {
  return { weight, input: fc.record<Input>(fields, { noNullPrototype: true }), run }
}

export const oneOf = fc.constantFrom
export const rarely = oneOf(false, false, false, true)

/** Plans are generated in advance, so they refer to events and leases by a number that `pick` resolves. */
export const choice = fc.nat(5)
export const pick = <Item>(items: readonly Item[], index: number): Item | undefined => items[index % items.length]
