import { z } from 'zod'
import { ConfigurationError, SchemaError, SqlError } from '../../src/core/model/errors.js'
import { MAX_RESTARTS, RESTART_WINDOW_MS, isDoorbellInvocation, ringEvent } from '../../src/core/model/invocation.js'
import type { JobContext, JobRun } from '../../src/runtime/job.js'
import type { Invoke } from '../invoke.js'

const failureRecord = z.object({
  requestContext: z.object({
    functionArn: z.string(),
    condition: z.string(),
    approximateInvokeCount: z.number().catch(0),
    requestId: z.string().optional(),
  }),
  requestPayload: z.looseObject({ restarted: z.boolean().optional() }).catch({}),
  responsePayload: z.object({ errorType: z.string() }).catch({ errorType: 'Unknown' }),
})

/** Lambda sends this record to the on-failure destination of an asynchronous invocation. */
export type FailureRecord = z.output<typeof failureRecord>

/** Parses a Lambda failure record, or returns undefined for any other event. */
export function parseFailureRecord(event: unknown): FailureRecord | undefined {
  return failureRecord.safeParse(event).data
}

/** Returns whether a new invocation could succeed where this one failed. */
export function isWorthRestarting({
  requestContext,
  requestPayload,
  responsePayload: { errorType },
}: FailureRecord): boolean {
  // Don't restart invocations that never ran. Check the count because Lambda can report EventAgeExceeded for both a
  // throttled invocation and a run that failed after the maximum event age.
  const hasRun = requestContext.condition === 'RetriesExhausted' || requestContext.approximateInvokeCount > 0
  if (!hasRun) {
    return false
  }

  if (errorType === ConfigurationError.name || errorType === SchemaError.name) {
    return false
  }

  // After a database error, restart a scheduled invocation once, which covers a failover. Don't restart doorbell
  // invocations because they all fail during an outage.
  return errorType !== SqlError.name || !(requestPayload.restarted === true || isDoorbellInvocation(requestPayload))
}

/**
 * Invokes the relay again unless the restart limit has been reached.
 *
 * @throws SqlError without invoking the relay if the database is unavailable.
 */
export async function restartRelay(
  { requestContext, requestPayload, responsePayload: { errorType } }: FailureRecord,
  { store, telemetry, id, deadline }: Pick<JobContext, 'store' | 'telemetry'> & JobRun,
  invoke: Invoke,
): Promise<void> {
  const fields = { failedRequestId: requestContext.requestId ?? null, errorType }
  const hasSlot = await store.takeSlot(
    { kind: 'restart', holder: id, slots: MAX_RESTARTS, holdMs: RESTART_WINDOW_MS },
    { deadline },
  )
  if (!hasSlot) {
    telemetry.log('restart-limit-reached', fields)
    return
  }

  // Remove the version qualifier because the role can only invoke the unqualified ARN.
  const functionArn = requestContext.functionArn.replace(/:\$LATEST$/, '')
  await invoke(functionArn, { ...(isDoorbellInvocation(requestPayload) && ringEvent), restarted: true }, deadline).then(
    () => telemetry.log('relay-restarted', fields),
    (error: unknown) => telemetry.log('invoke-failed', { target: 'relay', error: String(error) }),
  )
}
