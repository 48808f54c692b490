import { joinSettings, type StoredSettings, storedSettingsVariables } from '../src/config/stored-settings.js'
import { ConfigurationError } from '../src/core/model/errors.js'
import type { Clock } from '../src/platform/clock.js'
import { type Deadline, deadlineAfter, earlierDeadline } from '../src/platform/deadline.js'

export type Environment = Readonly<Record<string, string | undefined>>

/** How long to retry reading stored settings while a new secret value or permission propagates. */
const PROPAGATION_TIMEOUT_MS = 60_000
const RETRY_DELAY_MS = 1_000

export interface EnvironmentLoaderOptions {
  readonly environment: Environment
  /**
   * `deployed` waits for the revision that was deployed with the function so that a migration never records stale
   * routes. `latest` accepts any complete revision and falls back to cached settings so that the relay keeps
   * delivering.
   */
  readonly revision: 'deployed' | 'latest'
  readonly readSecret: (arn: string) => Promise<string>
  readonly clock: Clock
  /** Called when a read fails and the cached settings are used instead. */
  readonly onStale: (error: ConfigurationError) => void
}

/**
 * Returns a function that merges any stored settings into the environment. The result is the same object until they
 * change.
 *
 * The settings are read on every invocation because CloudFormation only updates the secret when it replaces a queue,
 * topic or bus.
 */
export function createEnvironmentLoader(
  options: EnvironmentLoaderOptions,
): (deadline: Deadline) => Promise<Environment> {
  const { environment, revision, readSecret, clock, onStale } = options
  const setting = storedSettingsVariables.parts
  const arns = environment[setting]
  if (arns === undefined) {
    return () => Promise.resolve(environment)
  }

  const read = async (): Promise<StoredSettings> => {
    const stored = joinSettings(await Promise.all(arns.split(' ').map((arn) => readSecret(arn))))
    const deployedRevision = environment[storedSettingsVariables.revision]
    if (revision === 'deployed' && stored.revision !== deployedRevision) {
      throw new Error(`found revision ${stored.revision}, but expected ${deployedRevision}`)
    }
    return stored
  }

  let cachedEnvironment: Environment | undefined
  return async (deadline) => {
    const timeout = earlierDeadline(deadline, deadlineAfter(clock, PROPAGATION_TIMEOUT_MS))
    for (;;) {
      try {
        const current = { ...environment, ...(await read()).variables }
        if (cachedEnvironment === undefined || JSON.stringify(cachedEnvironment) !== JSON.stringify(current)) {
          cachedEnvironment = current
        }
        return cachedEnvironment
      } catch (cause) {
        const error = new ConfigurationError(
          setting,
          `the stored settings cannot be read from ${arns}: ${(cause as Error).message}`,
          { cause },
        )
        if (revision === 'latest' && cachedEnvironment !== undefined) {
          onStale(error)
          return cachedEnvironment
        }

        if (timeout.remainingMs() <= RETRY_DELAY_MS) {
          throw error
        }
        await clock.sleep(RETRY_DELAY_MS)
      }
    }
  }
}
