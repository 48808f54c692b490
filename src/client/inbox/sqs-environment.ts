// Reads what the constructs and `startLocalConsumer` tell a function about its consumer and queues.
import { processWide } from '../../platform/process-wide.js'
import { isLocalContext } from './failure-text.js'

/** `addConsumer` sets this variable to the consumer's name. */
const CONSUMER_VARIABLE = 'OUTBOX_CONSUMER'
/** Local consumers share a process, so `startLocalConsumer` passes the name in the context instead. */
export const LOCAL_CONSUMER: unique symbol = Symbol.for('aurora-outbox-relay.local-consumer')
/** The constructs set a variable with this prefix to a queue's ARN if its event source reads batch responses. */
const QUEUE_VARIABLE_PREFIX = 'OUTBOX_CONSUMER_QUEUE_'
/** The constructs set this variable to the largest `maxReceiveCount` of the function's queues. */
const MAX_RECEIVE_COUNT_VARIABLE = 'OUTBOX_MAX_RECEIVE_COUNT'

/** Returns the `maxReceiveCount` of each local consumer's queue, by ARN. One variable can't describe them all. */
export const getLocalMaxReceiveCounts = (): Map<string | undefined, number> =>
  processWide('local-max-receive-counts', () => new Map<string | undefined, number>())

/** Returns the name that `addConsumer` gave to the function's consumer. */
export function findDeployedName(context: unknown): string | undefined {
  const localContext = context as { readonly [LOCAL_CONSUMER]?: string } | null | undefined
  return localContext?.[LOCAL_CONSUMER] ?? readEnvironment()[CONSUMER_VARIABLE]
}

/** Returns the number of receives after which a message moves to the dead-letter queue. */
export function findMaxReceiveCount(queueArn: string | undefined): number | undefined {
  const count = getLocalMaxReceiveCounts().get(queueArn) ?? Number(readEnvironment()[MAX_RECEIVE_COUNT_VARIABLE])
  return count >= 1 ? count : undefined
}

/** Returns whether the caller keeps the failed messages. By default, Lambda ignores the response and deletes them. */
export function isResponseRead(queueArn: string | undefined, context: unknown): boolean {
  const env = readEnvironment()
  if (isLocalContext(context) || env['AWS_LAMBDA_FUNCTION_NAME'] === undefined) {
    return true
  }
  return Object.entries(env).some(([name, value]) => name.startsWith(QUEUE_VARIABLE_PREFIX) && value === queueArn)
}

/** Some runtimes don't define `process`. */
function readEnvironment(): Readonly<Record<string, string | undefined>> {
  return (globalThis as Partial<typeof globalThis>).process?.env ?? {}
}
