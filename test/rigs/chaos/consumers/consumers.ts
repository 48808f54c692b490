import { SQS } from '@aws-sdk/client-sqs'
import { setTimeout as pause } from 'node:timers/promises'
import { toDeadLetterQueueName, queueArn, buildRedrivePolicy } from '../../../../src/local/config/resources.js'
import { parseResourceName } from '../../../../src/local/protocol/service-call.js'
import { toSqsEventRecord, type SqsEventRecord } from '../../../../src/local/sqs/lambda-event.js'
import type { ReceivedMessage } from '../../../../src/local/sqs/sqs.js'
import type { LocalStackDescription } from '../../../../src/local/stack.js'
import { entryName } from '../../../support/deliveries/judge.js'
import type { Evidence } from '../evidence.js'
import { effectName, type QueuedMessage } from './effects.js'
import { functionTimeoutMs, getFaultEventType, type ConsumerFaults } from './faults.js'
import { Instance } from './instance.js'
import type { ConsumerEvent, ConsumerOperator } from './operator.js'

/** The number of deliveries of an event to a destination, and the time of the first. */
export interface Delivered {
  /** When its first message was accepted, by the queue's clock: one clock for all queues. */
  readonly firstSentMs: number
  readonly messages: number
}

export const batchSize = 10
const maxReceiveCount = 5
const maxConcurrency = 4
const visibilitySeconds = functionTimeoutMs / 1000 + 4
/** A failed message is released after this time, as if its visibility timeout had passed. */
const retryMs = 100
const credentials = { accessKeyId: 'local', secretAccessKey: 'local' }

/** The CloudEvent fields that the rig reads. */
interface Received {
  readonly id: string
  readonly type: string
  readonly replayid?: string
}

interface Queue {
  readonly destination: string
  readonly url: string
  readonly deadLetterUrl: string
}

/** Emulates Lambda's event source mapping for a consumer at each destination and records the queued messages. */
export class Consumers {
  /** By entry. */
  readonly delivered = new Map<string, Delivered>()
  /** By the id of the message. */
  readonly #messages = new Map<string, QueuedMessage>()
  readonly #effects = new Set<string>()
  readonly #crashes: string[] = []
  readonly #sqs: SQS
  readonly #queues: Queue[] = []
  /** The function that stops the pollers of each destination. */
  readonly #running = new Map<string, () => Promise<unknown>>()
  /** The event that always fails in the last batches, and the one behind it. Both become dead letters. */
  readonly #lastDeadLetters: ConsumerEvent[] = []
  #poisonGroup: string | undefined
  #keyBatches = 0
  #deadLetters = 0
  #isRedriving = false

  constructor(
    private readonly stack: LocalStackDescription,
    private readonly faults: ConsumerFaults,
    private readonly operator: ConsumerOperator,
  ) {
    const { endpoint, region } = stack
    this.#sqs = new SQS({ endpoint, region, credentials, useQueueUrlAsEndpoint: false, md5: false })
  }

  get evidence(): Pick<Evidence, 'delivered' | 'messages' | 'keyBatches' | 'deadLetters' | 'consumerFaults'> {
    return {
      delivered: this.delivered,
      messages: [...this.#messages.values()],
      keyBatches: this.#keyBatches,
      deadLetters: this.#deadLetters,
      consumerFaults: this.faults.counts,
    }
  }

  /** Errors thrown by `sqsHandler`, which should report failures instead of throwing. */
  get crashes(): readonly string[] {
    return this.#crashes
  }

  /** Adds a dead-letter queue to each queue. */
  async prepare(): Promise<void> {
    for (const [name, url] of Object.entries(this.stack.queues)) {
      const { QueueUrl: deadLetterUrl = '' } = await this.#sqs.createQueue({
        QueueName: toDeadLetterQueueName(parseResourceName(url)),
      })
      const RedrivePolicy = buildRedrivePolicy(parseResourceName(url), maxReceiveCount)
      await this.#sqs.setQueueAttributes({ QueueUrl: url, Attributes: { RedrivePolicy } })
      // "bus-target" receives the bus's events, and "topic-subscriber" receives the topic's.
      this.#queues.push({ destination: name.replace(/-(target|subscriber)$/, ''), url, deadLetterUrl })
    }
  }

  /** Starts the consumers that are not running. */
  start(): void {
    for (const queue of this.#queues.filter(({ destination }) => !this.#running.has(destination))) {
      const stop = new AbortController()
      const pollers = Promise.all(Array.from({ length: maxConcurrency }, () => this.#poll(queue, stop.signal)))
      this.#running.set(queue.destination, () => (stop.abort(), pollers))
    }
  }

  /** Stops one or all consumers. Waits for their long polls, which would receive messages even after an abort. */
  async stop(only?: string): Promise<void> {
    const stopping = [...this.#running].filter(([destination]) => destination === (only ?? destination))
    for (const [destination] of stopping) {
      this.#running.delete(destination)
    }
    await Promise.all(stopping.map(([, stop]) => stop()))
  }

  /** Whether the queue of one consumer, or of all, is empty. */
  async isIdle(only?: string): Promise<boolean> {
    const queues = this.#queues.filter(({ destination }) => destination === (only ?? destination))
    return (await Promise.all(queues.map(({ url }) => this.#count(url)))).every((count) => count === 0)
  }

  /**
   * Fixes the consumers and retries their dead letters. Returns the number of
   * redriven messages. The queues must be idle.
   */
  async moveBack(): Promise<number> {
    if (!this.#isRedriving) {
      await this.operator.finish(this.faults.counts.poison > 0 ? this.#lastDeadLetters : [])
    }
    this.faults.fix()
    this.#isRedriving = true

    const before = this.#deadLetters
    const { endpoint, region } = this.stack
    for (const { destination, url, deadLetterUrl } of this.#queues) {
      this.#deadLetters += await this.#count(deadLetterUrl)
      await this.operator.retry(destination, queueArn(parseResourceName(url)), { endpoint, region, credentials })
    }
    return this.#deadLetters - before
  }

  async #count(QueueUrl: string): Promise<number> {
    const { Attributes: attributes } = await this.#sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] })
    return Number(attributes?.ApproximateNumberOfMessages) + Number(attributes?.ApproximateNumberOfMessagesNotVisible)
  }

  async #poll({ destination, url: QueueUrl }: Queue, stop: AbortSignal): Promise<void> {
    // If a call to the queue is lost, its messages return after their visibility timeout.
    const pauseAfterError = () => pause(50)
    let instance: Instance | undefined

    while (!stop.aborted) {
      const request = {
        QueueUrl,
        MaxNumberOfMessages: batchSize,
        WaitTimeSeconds: 1,
        VisibilityTimeout: visibilitySeconds,
      }
      const received = await this.#sqs
        .receiveMessage({ ...request, MessageSystemAttributeNames: ['All'] })
        .catch(pauseAfterError)
      const records = (received?.Messages ?? []).map((message) =>
        toSqsEventRecord(message as ReceivedMessage, parseResourceName(QueueUrl)),
      )
      if (records.length === 0) {
        continue
      }

      const groups = records.flatMap(({ attributes }) => attributes.MessageGroupId ?? [])
      if (new Set(groups).size < groups.length) {
        this.#keyBatches += 1
      }

      const invocation = this.faults.plan(records.map((record) => this.#recordMessage(record, destination)))
      if (instance?.isDead !== false) {
        instance = new Instance(this.stack, destination)
      }
      const failedIds = await instance.invoke(records, invocation).catch((error: unknown) => {
        this.#crashes.push(`the consumer of ${destination} threw ${String(error)}`)
        return records.map(({ messageId }) => messageId)
      })

      const entries = records.map(({ messageId: Id, receiptHandle: ReceiptHandle }) => ({ Id, ReceiptHandle }))
      const handled = entries.filter(({ Id }) => !failedIds.includes(Id))
      const failed = entries
        .filter(({ Id }) => failedIds.includes(Id))
        .map((entry) => ({ ...entry, VisibilityTimeout: 0 }))

      if (handled.length > 0) {
        await this.#sqs.deleteMessageBatch({ QueueUrl, Entries: handled }).catch(pauseAfterError)
      }
      if (failed.length === 0) {
        continue
      }

      await pause(retryMs)
      await this.#sqs.changeMessageVisibilityBatch({ QueueUrl, Entries: failed }).catch(pauseAfterError)
    }
  }

  /** Records a message. Receiving it again after a failure or a redrive doesn't count as another delivery. */
  #recordMessage(
    { messageId, body, attributes }: SqsEventRecord,
    destination: string,
  ): { effect: string; type: string } {
    const received = JSON.parse(body) as Received & { readonly detail?: Received }
    const { id, type, replayid = '' } = received.detail ?? received
    const entry = entryName(id, destination)
    const effect = effectName(entry, replayid)
    const {
      MessageGroupId: group,
      MessageDeduplicationId: deduplicationId = '',
      SequenceNumber,
      SentTimestamp,
    } = attributes

    // A random discard could prevent one of the forced faults.
    this.operator.observe({ consumer: destination, id }, !type.startsWith('Suffers'))

    // A FIFO dead letter has its earlier message id as its deduplication id.
    const dead = this.#messages.get(deduplicationId)
    if (dead !== undefined) {
      this.#messages.set(deduplicationId, { ...dead, wasDead: true })
    }
    if (this.#messages.has(messageId) || (this.#isRedriving && this.#effects.has(effect))) {
      return { effect, type }
    }

    const isBehindPoison = this.#lastDeadLetters.length === 1 && group === this.#poisonGroup
    if (type === getFaultEventType('poison') || isBehindPoison) {
      this.#poisonGroup = group
      this.#lastDeadLetters.push({ consumer: destination, id })
    }

    this.#effects.add(effect)
    const fifo = group === undefined ? undefined : { group, sequenceNumber: Number(SequenceNumber) }
    this.#messages.set(messageId, { effect, fifo, wasDead: false })

    const sentMs = Number(SentTimestamp)
    const { firstSentMs, messages } = this.delivered.get(entry) ?? { firstSentMs: sentMs, messages: 0 }
    this.delivered.set(entry, { firstSentMs: Math.min(firstSentMs, sentMs), messages: messages + 1 })
    return { effect, type }
  }
}
