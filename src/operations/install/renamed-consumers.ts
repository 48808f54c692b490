import { ConfigurationError } from '../../core/model/errors.js'
import type { ExpectedConsumers } from '../../core/model/expected-consumers.js'
import type { Routing } from '../../core/model/route.js'
import { readDestinations } from '../../store/meta/destinations.js'
import { readConsumerDeclaration } from '../../store/monitor/consumer-store.js'
import { hasConsumerHistory } from '../../store/routing/consumer-history.js'
import type { MigrationContext } from '../../store/schema/port.js'

interface Deployment {
  readonly installation: string | null
  readonly routing: Routing
  readonly expectedConsumers: ExpectedConsumers | null | undefined
}

/**
 * Rejects a deployment that replaces a used consumer with a new one for the same type. The new consumer has neither the
 * old queue nor the old inbox records, so it would miss the waiting events, and a replay would repeat the handled ones.
 *
 * @throws ConfigurationError if a checked consumer is renamed in one deployment
 */
export async function checkNoConsumerRenamed(
  context: MigrationContext,
  { installation, routing, expectedConsumers }: Deployment,
): Promise<void> {
  const { database, schema } = context
  if (routing.isInEffect === true || !expectedConsumers) {
    return
  }

  // In a takeover, the old stack keeps its consumers. Its relay has also just been stopped, so it's too late to fail.
  const stored = await readConsumerDeclaration(database, schema, context)
  if (stored?.installation !== installation) {
    return
  }

  // A name that was ever configured isn't new. Its consumer was prepared, or this deployment reverts a rename.
  const recorded = await readDestinations(database, schema, context)
  const newConsumers = Object.entries(expectedConsumers.consumers).filter(
    ([name]) => routing.destinations.includes(name) && !recorded.some((destination) => destination.name === name),
  )
  const keptTargets = Object.values(routing.targets ?? {})

  for (const { name, configured, target } of recorded) {
    const losesQueue = configured && !routing.destinations.includes(name) && !keptTargets.includes(target ?? '')
    const types = stored.consumers.find((consumer) => consumer.name === name)?.types ?? []
    const [successor] =
      newConsumers.find(([, newTypes]) => types.some((type) => newTypes.includes(type.eventType))) ?? []

    if (losesQueue && successor !== undefined && (await hasConsumerHistory(database, schema, name, context))) {
      throw new ConfigurationError(
        'consumers',
        `this deployment replaces the consumer "${name}" with "${successor}", which has a new queue and no inbox records, ` +
          `so it would miss waiting events, and a replay would repeat handled ones. Keep the name, or follow ` +
          `docs/operate/consumers.md#rename-a-consumer-or-move-a-type. If the consumers are unrelated, deploy "${successor}" before you remove "${name}"`,
      )
    }
  }
}
