import type {
  API,
  Base,
  BaseOptions,
  Callback,
  Connection,
  ConnectionOptions,
  MessageRecord,
} from '@platformatic/kafka'
import type { metadataV12, produceV11 } from '@platformatic/kafka/apis'
import type { PublishResult } from '../../core/model/outcome.js'
import type { Message } from '../../core/ports/index.js'
import { systemClock } from '../../platform/system-clock.js'
import { withinTimeout } from '../../platform/timeout.js'
import type { KafkaRecord } from '../shared/kafka-record.js'
import type { KafkaClient } from './client.js'
import { flattenCauses, classifyPartitionError } from './faults.js'
import { type Address, assign, type Batches, type Broker, type Partition } from './partitions.js'

const ACKS_ALL = -1
/**
 * How long to cache topic metadata before looking for new partitions. Leader changes are picked up sooner, when the old
 * leader rejects a request.
 */
const METADATA_MAX_AGE_MS = 60_000
/**
 * The Kafka client's concurrency limit. It equals the maximum `requestsInFlight` so that the client never queues a
 * request.
 */
const MAX_IN_FLIGHT = 64

interface ProducerSettings extends Pick<ConnectionOptions, 'tls' | 'sasl'> {
  readonly bootstrapBrokers: string[]
  readonly topic: string
  readonly requestTimeoutMs: number
}

export interface Metadata {
  /** The server that returned this metadata. */
  readonly source: Address
  readonly brokers: readonly Broker[]
  readonly partitions: readonly Partition[]
}

export interface ProduceResult {
  /** The result for each partition. */
  readonly answers: ReadonlyMap<number, PublishResult>
  /** How long the broker stops reading requests because this request exceeded a quota. */
  readonly throttleTimeMs: number
}

/**
 * Writes to one topic with `acks=all` and no retries, reporting a result per partition. Uses the client's low-level API
 * because its built-in producer hides the throttle time and fails the whole topic when any partition has no leader.
 */
export class TopicProducer {
  readonly #client: KafkaClient
  readonly #topic: string
  readonly #base: Base
  /**
   * Separate connections for every metadata request after the first. On a shared connection, these requests would wait
   * behind slow writes, and their timeouts would fail the writes in flight.
   */
  readonly #metadataBase: Base
  readonly #replicationTimeoutMs: number
  readonly #separateLookUpTimeoutMs: number
  #metadata: { readonly reading: Promise<Metadata>; readonly readAtMs: number } | undefined
  /** The server that `useMetadata` selected, until a request to it fails. */
  #source: Address | undefined

  constructor(client: KafkaClient, { topic, requestTimeoutMs, ...connection }: ProducerSettings) {
    this.#client = client
    this.#topic = topic
    // Make the broker time out first so that it can still report the partitions that succeeded.
    this.#replicationTimeoutMs = Math.ceil(requestTimeoutMs * 0.8)
    // Leave time to repeat the lookup on a shared connection and to send the request.
    this.#separateLookUpTimeoutMs = Math.ceil(requestTimeoutMs * 0.2)

    const options = {
      ...connection,
      clientId: 'outbox-relay',
      retries: 0,
      maxInflights: MAX_IN_FLIGHT,
      // Leave time to try the next bootstrap server if one is unreachable.
      connectTimeout: Math.ceil(requestTimeoutMs / 2),
      requestTimeout: requestTimeoutMs,
    }
    this.#base = createBase(client, options)
    this.#metadataBase = createBase(client, options)
  }

  /** Returns the brokers and the topic's partitions. Concurrent calls share one request. */
  async lookUp(): Promise<Metadata> {
    const nowMs = systemClock.nowMs()
    if (this.#metadata === undefined || nowMs - this.#metadata.readAtMs >= METADATA_MAX_AGE_MS) {
      this.#metadata = { reading: this.#readFromSource(), readAtMs: nowMs }
    }
    return this.#metadata.reading
  }

  /** Forces the next `lookUp` to fetch fresh metadata. */
  forgetMetadata(): void {
    this.#metadata = undefined
  }

  /** Returns one broker's metadata without affecting `lookUp`. */
  async lookUpAt(broker: Address): Promise<Metadata> {
    return this.#readMetadata(await this.#connect(this.#metadataBase, broker))
  }

  /** Makes `lookUp` return this metadata, and read from the same server from now on. */
  useMetadata(metadata: Metadata): void {
    this.#metadata = { reading: Promise.resolve(metadata), readAtMs: systemClock.nowMs() }
    this.#source = metadata.source
  }

  /** Assigns records to the same partitions as Kafka's Java producer and groups the batches by leader. */
  assign(messages: readonly Message<KafkaRecord>[], partitions: readonly Partition[]): readonly Batches[] {
    return assign(messages, partitions, (key) => this.#client.compatibilityPartitioner({ topic: this.#topic }, key))
  }

  /** Sends one request unless `signal` aborts while connecting. Throws if the broker doesn't respond. */
  async send(leader: Broker, batches: Batches, signal: AbortSignal): Promise<ProduceResult> {
    const produce = await this.#getApi<produceV11.ProduceRequest, produceV11.ProduceResponse>('Produce')
    const connection = await this.#connect(this.#base, leader)
    signal.throwIfAborted()

    const topic = this.#topic
    // The cast is safe. The client supports null record and header values even though its types don't allow them.
    const records = [...batches].flatMap(([partition, batch]) =>
      batch.map(({ entry: { key, value, headers } }) => ({ topic, partition, value, headers, ...(key && { key }) })),
    ) as MessageRecord[]
    const { responses, throttleTimeMs } = await withErrorCodes(
      produce.async(connection, ACKS_ALL, this.#replicationTimeoutMs, records, {}),
    )

    const results = responses.flatMap(({ partitionResponses }) => partitionResponses)
    const answers = new Map(
      results.map((result) => [result.index, this.#toPublishResult(result, batches.get(result.index) ?? [])]),
    )
    return { answers, throttleTimeMs }
  }

  /**
   * Destroys the sockets immediately. The client's `close` would wait for an unresponsive broker to read all pending
   * data.
   */
  destroy(): void {
    for (const base of [this.#base, this.#metadataBase]) {
      const sockets = [...base.connections].map(([, { socket }]) => socket)
      base.close(() => undefined)
      for (const socket of sockets) {
        socket.destroy()
      }
    }
  }

  #toPublishResult(
    { index, errorCode, baseOffset }: produceV11.ProduceResponsePartition,
    batch: readonly unknown[],
  ): PublishResult {
    if (errorCode !== 0) {
      return classifyPartitionError(this.#getErrorName(errorCode), index)
    }

    const entries = batch.map((_, delta) => ({
      kind: 'accepted' as const,
      messageId: `${index}@${baseOffset + BigInt(delta)}`,
    }))
    return { kind: 'answered', entries }
  }

  /**
   * Prefers a separate connection, but falls back to a shared one because a broker at its connection limit refuses or
   * ignores new connections.
   */
  async #readFromSource(): Promise<Metadata> {
    const sharedConnection = this.#findOpenConnection()
    const source = this.#source ?? (sharedConnection && getAddress(sharedConnection))
    const metadata =
      source && (await withinTimeout(this.#separateLookUpTimeoutMs, () => this.lookUpAt(source).catch(() => undefined)))
    if (metadata !== undefined) {
      return metadata
    }

    if (this.#source === source) {
      this.#source = undefined
    }

    // Load the API versions first. The client tries the bootstrap servers in order for this, even if a connection is
    // open, so connecting first would wait twice for an unreachable server.
    await this.#getApi('Metadata')
    return this.#readMetadata(await this.#getAnyConnection())
  }

  async #readMetadata(connection: Connection): Promise<Metadata> {
    const metadata = await this.#getApi<metadataV12.MetadataRequest, metadataV12.MetadataResponse>('Metadata')
    const { brokers, topics } = await withErrorCodes(metadata.async(connection, [this.#topic], false, false))

    const [topic] = topics
    if (topic === undefined || topic.partitions.length === 0) {
      const apiId = this.#getErrorName(topic?.errorCode ?? 0)
      throw Object.assign(new Error(`The broker returned ${apiId} for the topic ${this.#topic}.`), { apiId })
    }

    const partitions = topic.partitions
      .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ leaderId, leaderEpoch, isrNodes }) => ({
        leader: brokers.find(({ nodeId }) => nodeId === leaderId),
        leaderEpoch,
        inSyncReplicas: isrNodes.length,
      }))
    return { source: getAddress(connection), brokers, partitions }
  }

  #connect(base: Base, address: Address): Promise<Connection> {
    return fromCallback((done) => base[this.#client.kGetConnection](address, done))
  }

  /** Prefers an open connection to avoid waiting for an unreachable bootstrap server again. */
  async #getAnyConnection(): Promise<Connection> {
    const openConnection = this.#findOpenConnection()
    return openConnection ?? fromCallback<Connection>((done) => this.#base[this.#client.kGetBootstrapConnection](done))
  }

  #findOpenConnection(): Connection | undefined {
    const [, openConnection] = [...this.#base.connections].find(([, connection]) => connection.isConnected()) ?? []
    return openConnection
  }

  /** Returns the newest version of an API that the cluster supports. */
  #getApi<Request extends unknown[], Response>(name: string): Promise<API<Request, Response>> {
    return fromCallback((done) => this.#base[this.#client.kGetApi](name, done))
  }

  #getErrorName(errorCode: number): string {
    return this.#client.protocolErrorsCodesById[errorCode] ?? `error ${errorCode}`
  }
}

/** The cast is safe because the connection has been opened. */
const getAddress = ({ host, port }: Connection): Address => ({ host, port }) as Address

function createBase(client: KafkaClient, options: BaseOptions): Base {
  const base = new client.Base(options)
  // Close disconnected connections explicitly. Otherwise, their reauthentication timers would keep the process alive.
  base.on('client:broker:disconnect', (event) => {
    event.connection.close(() => undefined)
  })
  return base
}

/**
 * Returns the response even if it contains error codes. In that case, the client throws an error that includes the
 * results for all partitions.
 */
async function withErrorCodes<Response>(request: Promise<Response>): Promise<Response> {
  try {
    return await request
  } catch (error) {
    const response = flattenCauses(error).find((cause) => cause.response !== undefined)?.response
    if (response === undefined) {
      throw error
    }
    return response as Response
  }
}

function fromCallback<Value>(call: (done: Callback<Value>) => void): Promise<Value> {
  return new Promise((resolve, reject) => {
    call((error, value) => {
      if (error === null) {
        resolve(value as Value)
      } else {
        reject(error)
      }
    })
  })
}
