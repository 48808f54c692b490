import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { type KnownConsumer, readKnownConsumers } from '../../store/consumers/known-consumers.js'
import { buildUnknownNameError } from '../actions/destination-name.js'

/** @throws ConfigurationError if the consumer isn't declared and has recorded neither an event nor a failure */
export async function requireConsumer(executor: SqlExecutor, schema: string, name: string): Promise<KnownConsumer> {
  const consumers = await readKnownConsumers(executor, schema)
  const consumer = consumers.find((candidate) => candidate.name === name)
  if (consumer !== undefined) {
    return consumer
  }

  const reason = `which has no inbox in schema "${schema}"`
  if (consumers.length === 0) {
    const advice = 'See docs/operate/consumer-failures.md#consumers-with-another-inbox'
    throw new ConfigurationError('--consumer', `--consumer is "${name}", ${reason}. ${advice}`)
  }
  const names = consumers.map((candidate) => candidate.name)
  throw buildUnknownNameError('--consumer', name, names, reason)
}
