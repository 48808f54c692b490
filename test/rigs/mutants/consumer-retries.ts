import type { Mutant } from './mutant.js'

const RETRIES = 'src/client/inbox/sqs-retries.ts'
const DELAYS = 'src/client/inbox/sqs-retry-delay.ts'
const PROPERTY = { file: 'test/unit/property/sqs-retries.test.ts', test: 'never loses a message' }
const unitTest = (test: string) => ({ file: 'test/unit/client/sqs-retries.test.ts', test })

/** Mutants for `sqsHandler`'s `sqs` option and its failure reports. */
export const mutantsOfConsumerRetries: readonly Mutant[] = [
  {
    name: 'keep-the-time-that-quick-retries-saved',
    breaks: 'a message moves to the dead-letter queue before its retry time ends',
    file: DELAYS,
    find: 'attempt === maxAttempts - 1',
    replace: 'false',
    killers: [PROPERTY],
  },
  {
    name: 'make-up-retry-time-from-the-end-of-the-batch',
    breaks: 'retries end early after a slow attempt',
    file: DELAYS,
    find: 'Math.max(0, remainingSeconds)',
    replace: 'visibilitySeconds',
    killers: [unitTest('makes up the retry time')],
  },
  {
    name: 'retry-quickly-without-spare-attempts',
    breaks: 'quick retries use up more than a quarter of the retry time',
    file: DELAYS,
    find: 'attempt * RETRIES_PER_QUICK_RETRY < maxAttempts',
    replace: 'true',
    killers: [PROPERTY, unitTest('chooses the delay for')],
  },
  {
    name: 'retry-a-timeout-quickly',
    breaks: 'a retry adds load while the handler that timed out is still running',
    file: DELAYS,
    find: ' && !hasTimedOut',
    replace: '',
    killers: [unitTest('chooses the delay for')],
  },
  {
    name: 'loop-without-a-dead-letter-queue',
    breaks: 'a permanent failure is redelivered without a pause until it expires',
    file: DELAYS,
    find: 'maxAttempts !== Infinity && ',
    replace: '',
    killers: [unitTest('chooses the delay for')],
  },
  {
    name: 'hurry-a-fifo-batch',
    breaks: 'a permanent failure uses up the attempts of later messages in its FIFO batch',
    file: RETRIES,
    find: "arn.endsWith('.fifo') && batch.size > 1",
    replace: 'false',
    killers: [unitTest('makes no calls for')],
  },
  {
    name: 'call-sqs-for-a-test-record',
    breaks: "a service's unit test sends requests to AWS",
    file: RETRIES,
    find: ' || receiptHandle.startsWith(TEST_RECEIPT_PREFIX)',
    replace: '',
    killers: [unitTest('makes no calls for')],
  },
  {
    name: 'remember-a-message-that-sqs-did-not-release',
    breaks: 'a message waits for all of its attempts, but its handler never runs again',
    file: RETRIES,
    find: ' && !Failed.some(({ Id }) => Id === String(index))',
    replace: '',
    killers: [unitTest('runs again only if SQS rejected its entry')],
  },
  {
    name: 'trust-the-abort-signal',
    breaks: 'the function times out while the SDK is waiting, so successful messages are redelivered',
    file: RETRIES,
    find: 'Promise.race([work(controller.signal, expired), expired])',
    replace: 'Promise.all([work(controller.signal, expired), void expired.catch(() => undefined)])',
    killers: [unitTest('responds in time and logs a warning after')],
  },
  {
    name: 'cache-a-lookup-that-ran-out-of-time',
    breaks: 'one slow batch disables quick retries for a minute',
    file: RETRIES,
    find: 'this.#lookups.delete(arn)',
    replace: '',
    killers: [unitTest('deadline cut short')],
  },
  {
    name: 'show-the-event-to-loggers',
    breaks: 'an onFailure callback that logs its argument logs the payload',
    file: 'src/client/inbox/sqs-failure.ts',
    find: 'get: () => hiddenValue,',
    replace: 'get: () => hiddenValue, enumerable: true,',
    killers: [unitTest('but hides them from loggers')],
  },
]
