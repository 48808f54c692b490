import {
  DeleteMessageBatchCommand,
  GetQueueAttributesCommand,
  ReceiveMessageCommand,
  SQSClient,
  type Message,
} from '@aws-sdk/client-sqs'
import { setMaxListeners } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { createInbox, type DataApiDatabase, type DataApiTransaction, type Inbox } from '../../../src/client/drivers/data-api.js'
import { entryName } from '../ledger/ledger.js'
import type { LocalStackDescription } from '../../../src/local/stack.js'

/** How often, and when first, an event was delivered to a destination. */
export interface Delivered {
  /** When its first message was accepted, by the queue's clock: one clock for all queues. */
  readonly firstSentMs: number
  readonly messages: number
}

const receiversPerQueue = 4
/** Longer than the inbox takes for ten events while the database is up; what it could not do comes again. */
const visibilitySeconds = 10

/** What a consumer needs of a message's CloudEvent. */
interface Received {
  readonly id: string
  readonly replayid?: string
}

/** A consumer for each destination, with an inbox of its own, through which each event takes effect. */
export class Consumers {
  /** By entry. */
  readonly delivered = new Map<string, Delivered>()
  /** Each effect is an entry and the id of its replay, if any. */
  readonly effects = new Set<string>()
  readonly #seen = new Set<string>()
  readonly #client: SQSClient
  readonly #stop = new AbortController()
  readonly #loops: Promise<void>[]
  readonly #queueUrls: readonly string[]

  constructor({ endpoint, region, queues }: LocalStackDescription, database: DataApiDatabase) {
    const credentials = { accessKeyId: 'local', secretAccessKey: 'local' }
    this.#client = new SQSClient({ endpoint, region, credentials, useQueueUrlAsEndpoint: false, md5: false })
    this.#queueUrls = Object.values(queues)
    setMaxListeners(0, this.#stop.signal)
    this.#loops = Object.entries(queues).flatMap(([name, url]) => {
      // "bus-target" has what came to the bus, "topic-subscriber" what came to the topic
      const destination = name.replace(/-(target|subscriber)$/, '')
      const inbox = createInbox({ database, schema: inboxOf(destination) })
      return Array.from({ length: receiversPerQueue }, () => this.#receive(url, destination, inbox))
    })
  }

  /** Messages that are in the queues, received ones that are not deleted included. */
  async waiting(): Promise<number> {
    const names = ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'] as const
    const counts = this.#queueUrls.map(async (QueueUrl) => {
      const { Attributes: attributes } = await this.#client.send(
        new GetQueueAttributesCommand({ QueueUrl, AttributeNames: [...names] }),
      )
      return names.reduce((sum, name) => sum + Number(attributes?.[name] ?? 0), 0)
    })
    return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0)
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await Promise.all(this.#loops)
    this.#client.destroy()
  }

  async #receive(QueueUrl: string, destination: string, inbox: Inbox<DataApiTransaction>): Promise<void> {
    const abortSignal = this.#stop.signal
    while (!abortSignal.aborted) {
      try {
        const { Messages: messages = [] } = await this.#client.send(
          new ReceiveMessageCommand({
            QueueUrl,
            MaxNumberOfMessages: 10,
            WaitTimeSeconds: 2,
            VisibilityTimeout: visibilitySeconds,
            MessageSystemAttributeNames: ['SentTimestamp'],
          }),
          { abortSignal },
        )
        const Entries = []
        // In parallel, they would use up the connections that the writers need to end their transactions.
        for (const [index, message] of messages.entries()) {
          const ReceiptHandle = await this.#handle(message, destination, inbox)
          if (ReceiptHandle !== undefined) Entries.push({ Id: String(index), ReceiptHandle })
        }
        // If this call is lost, the message is redelivered, and the inbox ignores it.
        if (Entries.length > 0) await this.#client.send(new DeleteMessageBatchCommand({ QueueUrl, Entries }))
      } catch {
        // The consumer was stopped, or its connection broke.
        await pause(50)
      }
    }
  }

  /** Returns the message's receipt handle if its effect was committed. */
  async #handle(message: Message, destination: string, inbox: Inbox<DataApiTransaction>): Promise<string | undefined> {
    const event = this.#note(message, destination)
    const sql = 'INSERT INTO chaos.applied (entry, replay_id) VALUES (:entry, :replay_id)'
    const parameters = { entry: entryName(event.id, destination), replay_id: event.replayid ?? '' }
    try {
      await inbox.handle(event, (tx) => tx.execute({ sql, parameters, repeatable: false }))
      return message.ReceiptHandle
    } catch {
      return undefined
    }
  }

  /** A message that comes again, because it was not deleted in time, is no second delivery. */
  #note({ MessageId: messageId = '', Body: body = '', Attributes: attributes = {} }: Message, destination: string): Received {
    const received = JSON.parse(body) as Received & { readonly detail?: Received }
    const event = received.detail ?? received
    if (this.#seen.has(messageId)) return event
    this.#seen.add(messageId)
    const entry = entryName(event.id, destination)
    const sentMs = Number(attributes.SentTimestamp)
    const { firstSentMs, messages } = this.delivered.get(entry) ?? { firstSentMs: sentMs, messages: 0 }
    this.delivered.set(entry, { firstSentMs: Math.min(firstSentMs, sentMs), messages: messages + 1 })
    this.effects.add(`${entry} ${event.replayid ?? ''}`)
    return event
  }
}

/** The schema of a consumer's inbox. */
export const inboxOf = (destination: string): string => `consumer_of_${destination}`
