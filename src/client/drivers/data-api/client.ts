import { classifyFailure, isThrottled } from '../../../db/data-api/classify.js'
import {
  createRdsDataClient as create,
  rollBack,
  type RDSDataClient,
  type RdsDataClientOptions,
} from '../../../db/data-api/client.js'
import { addMiddlewareOnce, OWN_CALL, type Call, type Middleware } from '../../../db/data-api/middleware.js'
import { deadlineAfter } from '../../../platform/deadline.js'
import { systemClock, systemRandom } from '../../../platform/system-clock.js'
import { CallOrder, type Turn } from './call-order.js'
import { guardCommits } from './commit.js'
import { withIdleWarning } from './idle-transaction.js'
import { ringOnCommit } from './ring-on-commit.js'

/**
 * How long to wait for a paused cluster to resume. Resuming takes about 15 s, or 30 s or more after a day-long pause.
 */
const RESUME_LIMIT_MS = 60_000
const RESUME_WAIT_MS = 1_000
/** The wait before each retry of a throttled call. Keep these short because a transaction holds its locks meanwhile. */
const THROTTLING_WAITS_MS = [125, 250, 500]

/**
 * Creates an RDS Data API client for `createDataApiDatabase` or Drizzle. SDK retries are disabled because they can
 * repeat a statement that has already run. The connection timeout is 3 seconds, and the request timeout is 50 seconds.
 * The client only has the `send` method, so it doesn't work with kysely-data-api, which requires `RDSData`.
 *
 * A throttled call didn't run, so it's retried up to three times after waits that total less than 2 seconds. Outside a
 * transaction, a call waits up to 60 seconds if the cluster is resuming or if the throttling error says "insufficient
 * resources". `createDataApiDatabase` uses its own retries and deadline instead.
 *
 * During a retry, the transaction's later calls on this client wait their turn, except for `RollbackTransaction`. The
 * throttled call fails instead of being retried if a later call has already been sent. If you roll back the transaction
 * or a savepoint, every earlier call that is still waiting fails without being sent.
 *
 * If a statement aborted the transaction or `outbox.write` failed, `CommitTransaction` rolls back and throws unless you
 * first rolled back to a savepoint.
 *
 * If `OUTBOX_RING_AFTER_COMMIT` is `on`, the client invokes the relay after committing a transaction that wrote events.
 *
 * The endpoint, region and credentials default to the AWS SDK configuration, including `AWS_ENDPOINT_URL` and
 * `AWS_ENDPOINT_URL_RDS_DATA`.
 *
 * @example
 * const db = drizzle({ client: createRdsDataClient({ region: 'eu-west-1' }), resourceArn, secretArn, database })
 */
export function createRdsDataClient(options?: RdsDataClientOptions): RDSDataClient {
  const client = withIdleWarning(create(options))
  ringOnCommit(client)
  addMiddlewareOnce(client, { name: 'resume', step: 'initialize' }, createRetryMiddleware)
  addMiddlewareOnce(client, { name: 'turn', step: 'serialize' }, () => sendInTurn)
  guardCommits(client, {
    classify: (error, target) => classifyFailure(error, target).error,
    rollBack: (input) => rollBack(client, input),
  })
  return client
}

/** The key under which the retry middleware passes an attempt's state to `sendInTurn`. */
const STATE = Symbol('state')

interface SentRequest {
  readonly input: Readonly<Record<string, unknown>>
  readonly body: unknown
}

interface AttemptState {
  readonly turn: Turn
  /** There's only one request unless the service's middleware sends others. */
  readonly requests: SentRequest[]
  /** The requests of the last attempt that sent any. */
  readonly earlierRequests: readonly SentRequest[]
}

interface SerializedCall extends Call {
  readonly request: { body: unknown }
  /** Missing if the service's middleware replaced the call. */
  readonly [STATE]?: AttemptState
}

function createRetryMiddleware(): Middleware {
  const order = new CallOrder()

  return (next, context) => (call) =>
    order.run(context.commandName, call.input, (turn) => {
      let state: AttemptState = { turn, requests: [], earlierRequests: [] }
      const send = (input: Call['input']): Promise<unknown> => {
        const earlierRequests = state.requests.length > 0 ? state.requests : state.earlierRequests
        state = { turn, requests: [], earlierRequests }
        const attempt = { ...call, input, [STATE]: state }
        return next(attempt)
      }

      // Our own calls already have retries.
      if (call.input[OWN_CALL] === true) {
        return send(call.input)
      }

      // Copy the input because Drizzle reuses one command for a prepared query and overwrites its parameters.
      const copy = { ...call.input }
      return retryIfNotRun(() => send(copy), copy.transactionId, turn)
    })
}

/** Waits after the input has been serialized, and resends that body, so that the caller can't change what's sent. */
const sendInTurn: Middleware = (next) => async (call) => {
  const { request, [STATE]: state } = call as SerializedCall
  if (state === undefined) {
    return next(call)
  }

  const input = { ...call.input }
  request.body = findBodyToResend(state, input) ?? request.body
  state.requests.push({ input, body: request.body })

  await state.turn.waitToSend()
  return next(call)
}

/** Returns the earlier body only for the same request, because the service's middleware can vary what it sends. */
function findBodyToResend({ requests, earlierRequests }: AttemptState, input: SentRequest['input']): unknown {
  const [earlier] = earlierRequests
  if (earlier === undefined || earlierRequests.length > 1 || requests.length > 0) {
    return undefined
  }

  // Compare by identity so that the caller's changes to a nested value don't count as another request.
  const isSame = Object.keys({ ...earlier.input, ...input }).every((key) => Object.is(earlier.input[key], input[key]))
  return isSame ? earlier.body : undefined
}

async function retryIfNotRun(
  send: () => Promise<unknown>,
  transactionId: string | undefined,
  turn: Turn,
): Promise<unknown> {
  const deadline = deadlineAfter(systemClock, RESUME_LIMIT_MS)
  const throttlingWaitsMs = [...THROTTLING_WAITS_MS]

  const findWaitMs = (error: Error): number | undefined => {
    // A cluster with an open transaction can't be paused.
    if (isResuming(error) && !transactionId) {
      return RESUME_WAIT_MS
    }
    return isThrottled(error) ? throttlingWaitsMs.shift() : undefined
  }

  for (;;) {
    try {
      return await send()
    } catch (error) {
      const baseWaitMs = findWaitMs(error as Error)
      if (baseWaitMs === undefined) {
        throw error
      }

      const waitMs = baseWaitMs * (1 + systemRandom.next())
      const shouldRetry = waitMs < deadline.remainingMs() && (await turn.waitToRetry(waitMs))
      if (!shouldRetry) {
        throw error
      }
    }
  }
}

/** The Data API returns either error while a cluster is resuming. In both cases, the call didn't run. */
const isResuming = ({ name, message }: Error): boolean =>
  name === 'DatabaseResumingException' || (name === 'ThrottlingException' && message.includes('insufficient resources'))
