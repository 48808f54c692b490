import { migrateSettings } from '../../src/config/settings.js'
import { storedSettingsVariables } from '../../src/config/stored-settings.js'
import type { Environment } from '../stored-settings.js'

/** These decide what a migration records about destinations and routes. The revision stands for those that are stored. */
const routingVariables: readonly string[] = [
  storedSettingsVariables.revision,
  migrateSettings.destinations.env,
  migrateSettings.routes.env,
  migrateSettings.source.env,
]

/**
 * Tells whether the settings in a request of CloudFormation route events differently from the function's own.
 *
 * @param environment is the function's environment, without its stored settings.
 * @param loadStored completes that environment. A request repeats a stored setting only if it refers to other resources.
 */
export async function hasOtherRouting(
  requested: Environment,
  environment: Environment,
  loadStored: () => Promise<Environment>,
): Promise<boolean> {
  for (const name of routingVariables) {
    const own = environment[name] ?? (requested[name] === undefined ? undefined : (await loadStored())[name])
    if (own !== requested[name]) return true
  }
  return false
}
