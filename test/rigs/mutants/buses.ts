import type { Mutant } from './mutant.js'

const CONNECT = 'src/destinations/eventbridgev2/connect.ts'
const TEST = 'test/unit/destinations/eventbridgev2.test.ts'
const CHECK = 'src/destinations/shared/destination-check.ts'
const CHECK_TEST = 'test/unit/destinations/many-checks.test.ts'

/**
 * These mutants break the order and the deduplication of a Custom Event Bus, and the detection of a missing classic
 * bus.
 */
export const mutantsOfBuses: readonly Mutant[] = [
  {
    name: 'send-a-whole-key-to-a-bus-at-once',
    breaks: 'an event overtakes an earlier event with the same key that the bus rejected',
    file: CONNECT,
    find: 'resource: eventBusArn,',
    replace: 'resource: eventBusArn, keepsKeyOrder: true,',
    killers: [{ file: TEST, test: 'a throttled entry holds back only later events' }],
  },
  {
    name: 'let-a-bus-drop-a-replay',
    breaks: 'a replay within five minutes counts as delivered but never reaches a consumer',
    file: CONNECT,
    find: 'DeduplicationId: deduplicationId',
    replace: 'DeduplicationId: event.id',
    killers: [{ file: TEST, test: 'again for each replay' }],
  },
  {
    name: 'check-all-destinations-at-once',
    breaks: 'the checks time out together, and events go to a missing bus',
    file: CHECK,
    find: 'CONCURRENT_READS = 6',
    replace: 'CONCURRENT_READS = 100',
    killers: [{ file: CHECK_TEST, test: 'checks at most six responsive destinations' }],
  },
  {
    name: 'check-buses-last',
    breaks: 'a bus competes with every queue for the time to check it',
    file: CHECK,
    find: 'dueDestinations.sort(',
    replace: 'dueDestinations.toSorted(',
    killers: [{ file: CHECK_TEST, test: 'checks at most six responsive destinations' }],
  },
  {
    name: 'queue-behind-hanging-checks',
    breaks: 'hanging checks use up the whole run',
    file: CHECK,
    find: 'QUEUEING_MS = 1500',
    replace: 'QUEUEING_MS = 60_000',
    killers: [{ file: CHECK_TEST, test: 'hanging checks of' }],
  },
  {
    name: 'retry-a-check-too-late',
    breaks: 'a retry delays the run by more than four seconds',
    file: CHECK,
    find: 'nowMs + MAX_DELAY_MS - READ_TIMEOUT_MS',
    replace: 'Infinity',
    killers: [{ file: CHECK_TEST, test: 'a failed DescribeEventBus call is not retried' }],
  },
  {
    name: 'check-a-bus-only-once',
    breaks: 'one failed check sends events to a missing bus',
    file: 'src/destinations/eventbridge/connect.ts',
    find: 'losesEventsIfMissing: true',
    replace: 'losesEventsIfMissing: false',
    killers: [{ file: CHECK_TEST, test: 'after a failed DescribeEventBus call' }],
  },
  {
    name: 'start-the-late-checks-together',
    breaks: 'the last of many buses time out together',
    file: CHECK,
    find: 'await new Promise((resolve) => setImmediate(resolve))',
    replace: '',
    killers: [{ file: CHECK_TEST, test: 'checks that were queued behind hanging' }],
  },
]
