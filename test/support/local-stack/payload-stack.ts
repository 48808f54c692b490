import { DeleteMessageBatchCommand, SQSClient, type Message } from '@aws-sdk/client-sqs'
import pg from 'pg'
import { startLocalStack } from '../../../src/local/stack.js'
import { receiveQueueMessages, sdkOptions } from './local-services.js'
import { eventually } from '../database/outbox-sql.js'
import { PAYLOAD_DESTINATIONS, type PayloadDestination } from '../relay/payloads.js'
import { longTimeouts } from '../commands/relay-process.js'

export interface SizedEvents {
  readonly type: string
  readonly payload: string
  readonly count: number
  readonly headers?: string
  readonly orderingKey?: string
}

export interface EventState {
  readonly type: string
  readonly destination: string
  readonly status: string
  readonly code: string | null
  readonly error: string | null
}

/** A local stack whose relay runs only when the test invokes it. */
export interface PayloadStack {
  /** Writes the events in one transaction, distributing them round-robin across the destinations. */
  write(events: readonly SizedEvents[], destinations?: readonly PayloadDestination[]): Promise<void>
  /**
   * Invokes the relay until no event is pending. On a busy machine, a slow response can delay an event by a few
   * seconds.
   */
  relay(): Promise<Relayed>
  /** Removes and returns all messages in the destination's queue. */
  take(destination: PayloadDestination): Promise<readonly Message[]>
  states(): Promise<readonly EventState[]>
  /** Deletes all events and any messages that a failed test left in the queues. */
  clear(): Promise<void>
  stop(): Promise<void>
}

export interface Relayed {
  /** The error messages from failed invocations. */
  readonly errors: readonly string[]
  /** The number of claims that exceeded the Data API's response size limit. */
  readonly oversizeClaims: number
}

export async function startPayloadStack(): Promise<PayloadStack> {
  const stack = await startLocalStack({ port: 0, relays: 0, config: { relay: longTimeouts } })
  const { endpoint, queues, databaseUrl } = stack.description
  const sqs = new SQSClient(sdkOptions(endpoint))
  const db = new pg.Client({ connectionString: databaseUrl })
  await db.connect()

  const take = async ({ readFrom }: PayloadDestination) => {
    const allMessages: Message[] = []
    const QueueUrl = queues[readFrom]!
    for (;;) {
      const messages = await receiveQueueMessages(sqs, QueueUrl)
      if (messages.length === 0) {
        return allMessages
      }
      allMessages.push(...messages)
      const Entries = messages.map(({ ReceiptHandle }, index) => ({ Id: String(index), ReceiptHandle }))
      await sqs.send(new DeleteMessageBatchCommand({ QueueUrl, Entries }))
    }
  }

  return {
    async write(events, destinations = PAYLOAD_DESTINATIONS) {
      await db.query('BEGIN')
      for (const { type, payload, count, headers = null, orderingKey = null } of events) {
        await db.query(
          `INSERT INTO outbox.events (event_type, payload, headers, ordering_key, destination)
           SELECT $1, $2, $3, $4 || i, ($5::text[])[1 + i % cardinality($5::text[])] FROM generate_series(0, $6 - 1) i`,
          [type, payload, headers, orderingKey, destinations.map(({ name }) => name), count],
        )
      }
      await db.query('COMMIT')
    },
    async relay() {
      const errors: string[] = []
      let oversizeClaims = 0
      await eventually(async () => {
        const { error, logs } = await stack.invoke('relay')
        if (error !== null) {
          errors.push(error.message)
        }
        oversizeClaims += logs.filter((line) => line.includes('claim-oversize')).length
        const { rows } = await db.query('SELECT FROM outbox.queue WHERE failed_at IS NULL LIMIT 1')
        return rows.length === 0
      })
      return { errors, oversizeClaims }
    },
    take,
    async states() {
      const { rows } = await db.query<EventState>(
        'SELECT event_type AS type, destination, status, last_error_code AS code, last_error AS error FROM outbox.status',
      )
      return rows
    },
    async clear() {
      await db.query('TRUNCATE outbox.events, outbox.queue, outbox.receipts')
      for (const destination of PAYLOAD_DESTINATIONS) {
        await take(destination)
      }
    },
    async stop() {
      sqs.destroy()
      await db.end()
      await stack.stop()
    },
  }
}
