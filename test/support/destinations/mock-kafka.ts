import { connect, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { onTestFinished } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'

const API_KEYS = { produce: 0, metadata: 3, apiVersions: 18 }
export const ERROR_CODES = { none: 0, unknownPartition: 3, notLeader: 6, timedOut: 7, notEnoughReplicas: 19 }

/** What one broker believes about a partition. A leader of -1 means that the partition is offline. */
export interface PartitionView {
  readonly leader: number
  readonly epoch: number
}

export interface MockBroker {
  readonly id: number
  readonly address: string
  /** This broker's metadata for the topic. */
  partitions: readonly PartitionView[]
  /** Returns the error code for a write. By default, the broker accepts writes to the partitions that it leads. */
  onWrite: (partition: number) => number | Promise<number>
  /** The metadata response waits for this. */
  onMetadata: () => void | Promise<void>
  throttleTimeMs: number
  readonly counts: { connections: number; metadataRequests: number; acceptedWrites: number }
  countOpenConnections(): number
  /** Closes each further connection as soon as it's accepted. */
  limitConnections(count: number): void
  /** Leaves each further connection unanswered, as a listener at its `max.connections` does. */
  ignoreNewConnections(): void
  dropConnections(): void
  stop(): void
}

/**
 * Starts brokers with the IDs 1 to `count` that can disagree about the leaders, which takes a real cluster half a minute
 * to arrange. Like Kafka, they handle one request at a time per connection. They stop after the test.
 *
 * @param leaders - the initial leader of each partition
 */
export async function startMockKafka(count: number, leaders: readonly number[]): Promise<MockBroker[]> {
  const brokers: MockBroker[] = []
  for (let id = 1; id <= count; id++) {
    brokers.push(await startBroker(id, leaders, brokers))
  }
  return brokers
}

/** Starts a load balancer whose new connections go to the broker that `getTarget` returns. Returns its address. */
export async function startAlias(getTarget: () => MockBroker): Promise<string> {
  const server = createServer((socket) => {
    const upstream = connect(Number(getTarget().address.split(':')[1]), '127.0.0.1')
    pipeline(socket, upstream, socket, () => undefined)
  })
  const port = await listenLocally(server)
  onTestFinished(() => void server.close())
  return `127.0.0.1:${port}`
}

async function startBroker(
  id: number,
  leaders: readonly number[],
  cluster: readonly MockBroker[],
): Promise<MockBroker> {
  const sockets = new Set<Socket>()
  let isFull = false
  const server = createServer({ noDelay: true }, (socket) => {
    broker.counts.connections += 1
    sockets.add(socket.on('close', () => sockets.delete(socket)))
    serve(socket, isFull ? () => new Promise(() => undefined) : (request) => respond(broker, cluster, request))
  })
  const port = await listenLocally(server)

  const broker: MockBroker = {
    id,
    address: `127.0.0.1:${port}`,
    partitions: leaders.map((leader) => ({ leader, epoch: 1 })),
    onWrite: (partition) => (broker.partitions[partition]?.leader === id ? ERROR_CODES.none : ERROR_CODES.notLeader),
    onMetadata: () => undefined,
    throttleTimeMs: 0,
    counts: { connections: 0, metadataRequests: 0, acceptedWrites: 0 },
    countOpenConnections: () => sockets.size,
    limitConnections(count) {
      server.maxConnections = count
    },
    ignoreNewConnections() {
      isFull = true
    },
    dropConnections() {
      for (const socket of sockets) {
        socket.destroy()
      }
    },
    stop() {
      server.close()
      broker.dropConnections()
    },
  }
  onTestFinished(() => broker.stop())
  return broker
}

/** Splits the stream into requests. Requests and responses start with their size and share a correlation ID. */
function serve(socket: Socket, handle: (request: Buffer) => Promise<Buffer>): void {
  let unread = Buffer.alloc(0)
  let previousResponse = Promise.resolve()
  socket.on('error', () => undefined)
  socket.on('data', (chunk: Buffer) => {
    unread = Buffer.concat([unread, chunk])
    while (unread.length >= 4 && unread.length >= 4 + unread.readInt32BE(0)) {
      const request = unread.subarray(4, 4 + unread.readInt32BE(0))
      unread = unread.subarray(4 + request.length)
      previousResponse = previousResponse.then(async () => {
        const body = await handle(request)
        socket.write(join(int32(4 + body.length), request.subarray(4, 8), body))
      })
    }
  })
}

async function respond(broker: MockBroker, cluster: readonly MockBroker[], request: Buffer): Promise<Buffer> {
  const apiKey = request.readInt16BE(0)
  if (apiKey === API_KEYS.apiVersions) {
    return encodeApiVersions()
  }
  if (apiKey === API_KEYS.metadata) {
    broker.counts.metadataRequests += 1
    await broker.onMetadata()
    return encodeMetadata(broker, cluster)
  }

  const clientIdBytes = request.readInt16BE(8)
  return produce(broker, request.subarray(10 + clientIdBytes))
}

/** Offers version 7 of Produce and Metadata, which has leader epochs but no compact encoding. */
function encodeApiVersions(): Buffer {
  const noTags = int8(0)
  const apis = [API_KEYS.produce, API_KEYS.metadata].map((key) => join(int16(key), int16(7), int16(7), noTags))
  return join(int16(ERROR_CODES.none), int8(apis.length + 1), ...apis, int32(0), noTags)
}

function encodeMetadata(broker: MockBroker, cluster: readonly MockBroker[]): Buffer {
  const noError = int16(ERROR_CODES.none)
  const noRack = int16(-1)
  const brokers = cluster.map(({ id, address }) =>
    join(int32(id), string('127.0.0.1'), int32(Number(address.split(':')[1])), noRack),
  )

  const replicas = array(cluster.map(({ id }) => int32(id)))
  const partitions = broker.partitions.map(({ leader, epoch }, index) =>
    join(noError, int32(index), int32(leader), int32(epoch), replicas, replicas, array([])),
  )
  const topic = join(noError, string('orders'), int8(0), array(partitions))
  return join(int32(0), array(brokers), string('cluster'), int32(broker.id), array([topic]))
}

async function produce(broker: MockBroker, body: Buffer): Promise<Buffer> {
  // Skip the null transactional ID, acks, the timeout, the topic count and the topic name.
  const partitionsAt = 14 + body.readInt16BE(12)
  const results: Buffer[] = []

  let position = partitionsAt + 4
  while (results.length < body.readInt32BE(partitionsAt)) {
    const partition = body.readInt32BE(position)
    position += 8 + body.readInt32BE(position + 4)

    const errorCode = await broker.onWrite(partition)
    if (errorCode === ERROR_CODES.none) {
      broker.counts.acceptedWrites += 1
    }
    const offsetsAndTime = Buffer.alloc(3 * 8)
    results.push(join(int32(partition), int16(errorCode), offsetsAndTime))
  }

  return join(array([join(string('orders'), array(results))]), int32(broker.throttleTimeMs))
}

function encodeInteger(value: number, bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes)
  buffer.writeIntBE(value, 0, bytes)
  return buffer
}

const int8 = (value: number): Buffer => encodeInteger(value, 1)
const int16 = (value: number): Buffer => encodeInteger(value, 2)
const int32 = (value: number): Buffer => encodeInteger(value, 4)
const join = (...parts: Buffer[]): Buffer => Buffer.concat(parts)
const string = (text: string): Buffer => join(int16(text.length), Buffer.from(text))
const array = (elements: readonly Buffer[]): Buffer => join(int32(elements.length), ...elements)
