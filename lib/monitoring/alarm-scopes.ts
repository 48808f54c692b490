import { NestedStack } from 'aws-cdk-lib'
import type { Construct } from 'constructs'

/**
 * The number of destinations per alarm stack, chosen to stay well within the limits of 200 parameters and 200 outputs.
 */
export const DESTINATIONS_PER_STACK = 50

/**
 * Selects the stack for the alarms of each destination and of the declared consumers.
 *
 * A stack is limited to 500 resources, and each queue uses seven, including its dead-letter queue, policies and alarms.
 * Alarms are stateless, so they can safely move to nested stacks when there are many destinations.
 */
export class AlarmScopes {
  readonly #scopes = new Map<string, Construct>()
  readonly #stacks: Construct[]
  #consumerScope: Construct | undefined

  /** @param declaredDestinations the number of destinations that are known before `addDestination` adds more. */
  constructor(
    private readonly outbox: Construct,
    declaredDestinations: number,
  ) {
    const isCrowded = declaredDestinations > DESTINATIONS_PER_STACK
    this.#stacks = isCrowded ? [] : [outbox]
    this.#consumerScope = isCrowded ? undefined : outbox
  }

  /** Consumers don't share a nested stack with destinations, so declaring one never moves a destination's alarms. */
  ofConsumers(): Construct {
    this.#consumerScope ??= new NestedStack(this.outbox, 'ConsumerAlarms')
    return this.#consumerScope
  }

  of(destination: string): Construct {
    const existingScope = this.#scopes.get(destination)
    if (existingScope !== undefined) {
      return existingScope
    }

    const index = Math.floor(this.#scopes.size / DESTINATIONS_PER_STACK)
    const scope = (this.#stacks[index] ??= new NestedStack(this.outbox, `Alarms${index + 1}`))
    this.#scopes.set(destination, scope)
    return scope
  }
}
