import type { Clock } from '../../src/core/model/clock.js'
import type { Deadline } from '../../src/core/model/deadline.js'
import { SqlError } from '../../src/core/model/errors.js'

/** New roles and clusters usually propagate within seconds. */
const PROPAGATION_MS = 60_000
const PASSWORD_CACHE_MS = 300_000
const PAUSE_MS = 2_000

const propagationErrors: ReadonlySet<string> = new Set([
  // The role's permissions have not propagated yet.
  'AccessDeniedException',
  'AccessDenied',
  'ForbiddenException',
  // The Data API does not know the cluster or its database yet.
  'HttpEndpointNotEnabledException',
  'DatabaseNotFoundException',
])

/**
 * Retries `work`, which must be idempotent, after errors that are transient during a deployment.
 *
 * - A missing IAM permission or a disabled Data API is retried for a minute. CloudFormation invokes the migration immediately
 *   after it creates the role, and possibly the cluster, and both take time to propagate.
 * - A rejected password is retried for five minutes. The Data API caches a password for up to four minutes after a rotation.
 */
export async function retryTransientErrors<Value>(
  work: () => Promise<Value>,
  { clock, deadline }: { readonly clock: Clock; readonly deadline: Deadline },
): Promise<Value> {
  const startedMs = clock.nowMs()
  for (;;) {
    try {
      return await work()
    } catch (error) {
      const remainingMs = retryWindowMs(error) - (clock.nowMs() - startedMs)
      if (Math.min(remainingMs, deadline.remainingMs()) <= PAUSE_MS) throw error
      await clock.sleep(PAUSE_MS)
    }
  }
}

/** Returns how long an error is retried. A missing database permission (SQLSTATE 42501) is not retried. */
function retryWindowMs(error: unknown): number {
  if (!(error instanceof Error)) return 0
  const { name, state } =
    error instanceof SqlError ? { name: error.errorName, state: error.sqlState } : { name: error.name, state: undefined }
  if (name === 'InvalidSecretException' || state === '28P01' || state === '28000') return PASSWORD_CACHE_MS
  // Only the message says that the caller has no permission to read the secret.
  if (propagationErrors.has(name) || /is not authorized to perform/.test(error.message)) return PROPAGATION_MS
  return retryWindowMs(error.cause)
}
