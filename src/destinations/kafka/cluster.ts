import { type DestinationFault, type PublishResult, RETRY_AFTER } from '../../core/model/outcome.js'
import type { Message } from '../../core/ports/index.js'
import { type Deadline, deadlineAfter } from '../../platform/deadline.js'
import { systemClock } from '../../platform/system-clock.js'
import type { KafkaRecord } from '../shared/kafka-record.js'
import type { SecretReader } from '../shared/secret-reader.js'
import { BrokerQueue } from './broker-queue.js'
import { loadClient } from './client.js'
import { classifyKafkaClientError, classifyPartitionError, createThrottlingFault } from './faults.js'
import { type KafkaDestination, splitServers } from './kind.js'
import { LeaderCheck } from './leader-check.js'
import { type Batches, type Partition, hasUnaffectedPartition } from './partitions.js'
import { TopicProducer } from './producer.js'
import { publishBatches, type Send } from './publish.js'
import { type KafkaSecret, buildKafkaSecurityOptions } from './security.js'
import { ServerList } from './server-list.js'

/** State shared by the per-broker requests in one `publish` call. */
interface Request {
  readonly opening: Promise<TopicProducer>
  /** Batches still queued at this deadline aren't sent because there wouldn't be enough time for a response. */
  readonly sendBy: Deadline
  /** Rejects when the request's timeout expires. `timedOut` aborts at the same moment. */
  readonly timeout: Promise<never>
  readonly timedOut: AbortSignal
}

/** Manages a destination's producer, opening it on first use and replacing it after an error or timeout. */
export class Cluster {
  readonly #secret: SecretReader<KafkaSecret>
  readonly #servers: ServerList
  readonly #leaderCheck: LeaderCheck
  /** One queue per leader, keyed by node ID. */
  readonly #queues = new Map<number, BrokerQueue>()
  #producer: Promise<TopicProducer> | undefined
  /** The server that the current producer tried first. */
  #firstServer = ''
  /** The partitions whose latest write in this run failed, and the metadata lookup if it did. */
  readonly #unresolvedFaults = new Set<number | 'lookup'>()
  /**
   * Active requests per producer. A replaced producer is kept open until they finish because other brokers may still
   * respond.
   */
  readonly #requestCounts = new Map<Promise<TopicProducer>, number>()

  constructor(
    private readonly destination: KafkaDestination,
    secret: SecretReader<KafkaSecret>,
    private readonly requestTimeoutMs: number,
  ) {
    this.#secret = secret
    this.#servers = new ServerList(splitServers(destination.bootstrapServers), systemClock)
    this.#leaderCheck = new LeaderCheck(this.#servers, systemClock)
  }

  /**
   * A single timeout covers connecting, waiting, sending and bisecting so that no request starts after the lease could
   * have expired.
   */
  async publish(messages: readonly Message<KafkaRecord>[]): Promise<PublishResult> {
    const sendBy = deadlineAfter(systemClock, this.requestTimeoutMs / 2)

    // Return early because a throttling broker wouldn't respond to a metadata request either.
    const throttleMs = Math.max(0, ...[...this.#queues.values()].map((queue) => queue.throttleMs))
    if (throttleMs > sendBy.remainingMs()) {
      return createThrottlingFault(throttleMs)
    }

    const opening = (this.#producer ??= this.#open())
    this.#countRequests(opening, 1)

    const timeoutController = new AbortController()
    let timer: NodeJS.Timeout | undefined
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        reject(new Error(`Kafka did not respond within ${this.requestTimeoutMs} ms.`))
        timeoutController.abort()
      }, this.requestTimeoutMs)
    })

    try {
      const producer = await Promise.race([timeout, opening])
      const metadata = await Promise.race([timeout, producer.lookUp()])
      const { brokers, partitions } = metadata
      this.#servers.remember(brokers)
      this.#unresolvedFaults.delete('lookup')

      const request = { opening, sendBy, timeout, timedOut: timeoutController.signal }
      const send: Send = async (batches) => {
        const results = await this.#sendToLeader(producer, partitions, batches, request)
        this.#recordResults(results)

        const faults = [...results.values()].filter((result) => result.kind === 'destination-fault')
        if (faults.length > 0) {
          producer.forgetMetadata()
        }
        // A replaced producer needs no check because its successor starts with another server.
        if (this.#producer === opening && faults.some(({ code }) => code !== RETRY_AFTER)) {
          this.#leaderCheck.start(producer, metadata)
        }
        return results
      }

      return await publishBatches(messages, producer.assign(messages, partitions), send, (code, index) =>
        hasUnaffectedPartition(code, index, partitions),
      )
    } catch (error) {
      this.#unresolvedFaults.add('lookup')
      return this.#fail(opening, error)
    } finally {
      clearTimeout(timer)
      this.#countRequests(opening, -1)
    }
  }

  /** Closes all sockets, which fails any requests in flight. */
  async close(): Promise<void> {
    await this.#leaderCheck.finish()

    for (const opening of this.#requestCounts.keys()) {
      destroy(opening)
    }

    this.#requestCounts.clear()
    this.#producer = undefined

    // Keep the order after a fault, also through runs that don't use this destination. Otherwise, a relay that makes
    // one attempt per run would never get past a faulty bootstrap server.
    if (this.#firstServer !== '' && this.#unresolvedFaults.size === 0) {
      this.#servers.preferConfigured()
    }
    this.#firstServer = ''
    this.#unresolvedFaults.clear()
  }

  #recordResults(results: ReadonlyMap<number, PublishResult>): void {
    for (const [partition, { kind }] of results) {
      if (kind === 'destination-fault') {
        this.#unresolvedFaults.add(partition)
      } else {
        this.#unresolvedFaults.delete(partition)
      }
    }
  }

  /** Queues and sends one leader's batches. Returns a result per partition and never throws. */
  async #sendToLeader(
    producer: TopicProducer,
    partitions: readonly Partition[],
    batches: Batches,
    { opening, sendBy, timeout, timedOut }: Request,
  ): Promise<ReadonlyMap<number, PublishResult>> {
    const mapPartitions = (toResult: (partition: number) => PublishResult): ReadonlyMap<number, PublishResult> =>
      new Map([...batches.keys()].map((partition) => [partition, toResult(partition)]))

    const [firstPartition = 0] = batches.keys()
    const leader = partitions[firstPartition]?.leader
    if (leader === undefined) {
      return mapPartitions((partition) => classifyPartitionError('LEADER_NOT_AVAILABLE', partition))
    }

    const queue = this.#queues.getOrInsertComputed(leader.nodeId, () => new BrokerQueue(systemClock))
    const bytes = [...batches.values()].flat().reduce((sum, message) => sum + message.bytes, 0)
    if (!(await queue.enter(bytes, sendBy))) {
      const { throttleMs } = queue
      if (throttleMs > 0) {
        return mapPartitions(() => createThrottlingFault(throttleMs))
      }

      return mapPartitions((partition) => ({
        kind: 'answered',
        entries: (batches.get(partition) ?? []).map(() => ({ kind: 'unsent' })),
      }))
    }

    try {
      const { answers, throttleTimeMs } = await Promise.race([timeout, producer.send(leader, batches, timedOut)])
      queue.leave(bytes, throttleTimeMs)
      return answers
    } catch (error) {
      queue.leave(bytes, 0)
      const fault = this.#fail(opening, error)
      return mapPartitions(() => fault)
    }
  }

  async #open(): Promise<TopicProducer> {
    const { destination, requestTimeoutMs } = this
    const bootstrapBrokers = this.#servers.inOrder()
    this.#firstServer = bootstrapBrokers[0] ?? ''

    const client = await loadClient()
    const security = await buildKafkaSecurityOptions(destination, await this.#secret.read())
    return new TopicProducer(client, { ...security, bootstrapBrokers, topic: destination.topic, requestTimeoutMs })
  }

  #fail(opening: Promise<TopicProducer>, error: unknown): DestinationFault {
    const fault = classifyKafkaClientError(error)
    if (/^(Secret|KafkaAuth|KafkaTls)/.test(fault.code)) {
      this.#secret.refresh()
    }

    if (this.#producer === opening) {
      this.#producer = undefined
      // Start with another server because the client always uses the first one that accepts a connection, even if
      // it's unresponsive.
      this.#servers.demote(this.#firstServer)
    }
    return fault
  }

  #countRequests(opening: Promise<TopicProducer>, change: number): void {
    const count = (this.#requestCounts.get(opening) ?? 0) + change
    this.#requestCounts.set(opening, count)
    if (count > 0 || this.#producer === opening) {
      return
    }

    this.#requestCounts.delete(opening)
    destroy(opening)
  }
}

function destroy(opening: Promise<TopicProducer>): void {
  // Ignore a failure to open. In that case, there are no sockets to destroy, and `publish` has already reported the
  // error.
  opening
    .then((producer) => {
      producer.destroy()
    })
    .catch(() => undefined)
}
