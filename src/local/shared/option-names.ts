// Avoid zod here so that the /testing entry point loads quickly.
import { findClosestName } from '../../config/closest-name.js'
import { ConfigurationError } from '../../core/model/errors.js'

/**
 * Rejects an option that would have no effect, unless it's undefined. The message omits the value, which could be a
 * secret.
 *
 * @param owner The function or option that takes the options.
 */
export function checkOptionNames(owner: string, options: unknown, knownNames: readonly string[]): void {
  const validOptions = `Valid options: ${knownNames.join(', ')}`
  if (typeof options === 'string') {
    throw new ConfigurationError('options', `the options of ${owner} must be an object, not a string. ${validOptions}`)
  }

  for (const [name, value] of Object.entries(options ?? {})) {
    if (value !== undefined && !knownNames.includes(name)) {
      const suggestion = findClosestName(name, knownNames)
      const fix = suggestion === undefined ? `Remove it. ${validOptions}` : `Did you mean ${suggestion}?`
      throw new ConfigurationError(name, `${name} is not a valid option of ${owner}. ${fix}`)
    }
  }
}
