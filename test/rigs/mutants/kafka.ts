import type { Mutant } from './mutant.js'

const CLUSTER = 'test/unit/destinations/kafka-cluster.test.ts'

/** These mutants break how a Kafka destination deals with quotas, lost brokers and failing partitions. */
export const mutantsOfKafka: readonly Mutant[] = [
  {
    name: 'ignore-the-throttle-time',
    breaks: 'a request to a throttling broker times out and is written twice',
    file: 'src/destinations/kafka/broker-queue.ts',
    find: 'if (this.throttleMs > 0) {\n      return false\n    }',
    replace: '',
    killers: [{ file: CLUSTER, test: 'waits out a 2 s broker throttle' }],
  },
  {
    name: 'pipeline-large-requests',
    breaks: 'requests are already in the socket when the one before them exceeds the quota',
    file: 'src/destinations/kafka/broker-queue.ts',
    find: 'this.#bytesInFlight + bytes <= MAX_PIPELINED_BYTES',
    replace: 'bytes > 0',
    killers: [{ file: CLUSTER, test: 'admits requests in arrival order, pipelining only small ones' }],
  },
  {
    name: 'forget-discovered-brokers',
    breaks: 'delivery stops when the only configured broker is lost',
    file: 'src/destinations/kafka/server-list.ts',
    find: '[...retainedServers, ...discoveredServers]',
    replace: 'retainedServers',
    killers: [{ file: CLUSTER, test: 'lists discovered brokers after the configured ones' }],
  },
  {
    name: 'remember-a-broker-forever',
    breaks: 'an idle relay sends its next event to the old cluster after a cutover',
    file: 'src/destinations/kafka/server-list.ts',
    find: '>= MOVE_MAX_AGE_MS',
    replace: '=== Infinity',
    killers: [{ file: CLUSTER, test: 'keeps a demoted server last for two minutes' }],
  },
  {
    name: 'trust-an-earlier-leader',
    breaks: 'one failing partition makes the relay follow a broker with outdated metadata',
    file: 'src/destinations/kafka/partitions.ts',
    find: ' && other.leaderEpoch >= leaderEpoch',
    replace: '',
    killers: [{ file: CLUSTER, test: 'is preferred only for a new leader' }],
  },
  {
    name: 'pause-for-one-partition',
    breaks: 'a partition without a leader counts as an outage of the whole topic',
    file: 'src/destinations/kafka/publish.ts',
    find: 'isPartitionError(result.code, partition)',
    replace: 'false',
    killers: [{ file: CLUSTER, test: 'a failing Kafka partition' }],
  },
]
