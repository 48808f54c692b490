import { randomUUID } from 'node:crypto'
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import { ExecuteStatementCommand, RDSDataClient } from '@aws-sdk/client-rds-data'
import {
  DeleteMessageCommand,
  GetQueueUrlCommand,
  ReceiveMessageCommand,
  SendMessageBatchCommand,
  SQSClient,
} from '@aws-sdk/client-sqs'
import { tail } from '../support/failure.js'
import { waitFor } from '../support/poll.js'
import type { Exit } from '../support/program.js'
import { DATABASE } from './plan.js'
import type { Programs } from './programs.js'
import type { ThrowawayStack } from './stack.js'

/** Without a timeout, a connection that a sleeping laptop lost would keep the command from deleting the stack. */
export const requestHandler = { connectionTimeout: 10_000, requestTimeout: 90_000, throwOnRequestTimeout: true }

/** The schedule can take two minutes to start the relay, and a rule can take a moment to apply. */
const DELIVERY_SECONDS = 240
const OUTPUT_LINES = 200

/** The stack outputs that identify the queues. */
const queueOutputs = {
  destination: 'DestinationEventsArn',
  bus: 'BusQueueArn',
  alarm: 'AlarmQueueArn',
  consumer: 'ConsumerQueueArn',
  deadLetters: 'DeadLetterQueueArn',
} as const
export type QueueName = keyof typeof queueOutputs

export interface ReceivedMessage {
  readonly body: string
  /** When SQS accepted the message, according to its own clock. */
  readonly sentAtMs: number
}

/** Uses the deployed outbox through public AWS APIs. Every resource that it touches comes from a stack output. */
export class DeployedOutbox {
  readonly #reader = new RDSDataClient({ requestHandler })
  // A retry could insert an event twice.
  readonly #writer = new RDSDataClient({ requestHandler, maxAttempts: 1 })
  readonly #sqs = new SQSClient({ requestHandler, useQueueUrlAsEndpoint: false })
  readonly #lambda = new LambdaClient({ requestHandler })
  readonly #programs: Programs
  readonly #signal: AbortSignal
  readonly #received = new Map<QueueName, readonly ReceivedMessage[]>()
  #outputs = new Map<string | undefined, string | undefined>()
  #deployedAtMs = Infinity

  constructor(programs: Programs, signal: AbortSignal) {
    this.#programs = programs
    this.#signal = signal
  }

  async loadOutputs(stack: ThrowawayStack): Promise<void> {
    const { Outputs = [] } = (await stack.describe()) ?? {}
    this.#outputs = new Map(Outputs.map(({ OutputKey, OutputValue }) => [OutputKey, OutputValue]))
    this.#deployedAtMs = performance.now()
  }

  /** The time since the deployment ended. */
  get ageSeconds(): number {
    return (performance.now() - this.#deployedAtMs) / 1000
  }

  getOutput(name: string): string {
    const value = this.#outputs.get(name)
    if (value === undefined) {
      throw new Error(`the stack has no output named ${name}`)
    }
    return value
  }

  /** Returns the time on AWS. The SDK measures the offset when the local clock is wrong. */
  getTimeMs(): number {
    return Date.now() + this.#writer.config.systemClockOffset
  }

  /** Repeats a read until it returns a value. It ignores errors, but reports the last one if it times out. */
  poll<Found>(description: string, seconds: number, read: () => Promise<Found | undefined>): Promise<Found> {
    return waitFor(description, { seconds, intervalMs: 500, signal: this.#signal, ignoreErrors: true }, read)
  }

  /** Runs a query as the master user and returns the text in its first column, if there's a row. */
  async query(sql: string): Promise<string | undefined> {
    const { records } = await this.#reader.send(this.#buildStatement(sql))
    return records?.[0]?.[0]?.stringValue
  }

  /** Writes an event and returns its ID. Types that start with `Bus` are routed to the bus. */
  async write(eventType: string, payloadSql = `'{}'`): Promise<string> {
    const id = randomUUID()
    const sql = `INSERT INTO outbox.events (id, event_type, payload) VALUES ('${id}', '${eventType}', ${payloadSql})`
    await this.#writer.send(this.#buildStatement(sql))
    return id
  }

  /** Waits for an event and returns its message. Throws if the event arrives at the other destination. */
  async receiveEvent(expectedQueue: 'destination' | 'bus', id: string): Promise<string> {
    const message = await this.poll(`the event in the ${expectedQueue} queue`, DELIVERY_SECONDS, async () => {
      for (const queue of ['destination', 'bus'] as const) {
        const body = await this.findMessage(queue, (text) => text.includes(id))
        if (body !== undefined) {
          return { queue, body }
        }
      }
      return undefined
    })

    if (message.queue !== expectedQueue) {
      throw new Error(`the event arrived in the ${message.queue} queue instead of the ${expectedQueue} queue`)
    }
    return message.body
  }

  /** Receives another batch, and returns the first match among all messages that the queue has delivered so far. */
  async findMessage(queue: QueueName, isMatch: (body: string) => boolean): Promise<string | undefined> {
    await this.#receiveBatch(queue)
    return this.#received.get(queue)?.find(({ body }) => isMatch(body))?.body
  }

  /** Receives until the queue is empty, and returns all messages that it has delivered so far. */
  async drainMessages(queue: QueueName): Promise<readonly ReceivedMessage[]> {
    while ((await this.#receiveBatch(queue)) > 0) {
      this.#signal.throwIfAborted()
    }
    return this.#received.get(queue) ?? []
  }

  /** Returns some of the queue's messages and leaves them visible, so they still count toward its alarm. */
  async peekMessages(queue: QueueName): Promise<readonly string[]> {
    const QueueUrl = await this.#getQueueUrl(queue)
    const { Messages = [] } = await this.#sqs.send(
      new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 2, VisibilityTimeout: 0 }),
    )
    return Messages.map(({ Body = '' }) => Body)
  }

  /** Sends up to ten messages in one request. */
  async sendMessages(queue: QueueName, bodies: readonly string[]): Promise<void> {
    const QueueUrl = await this.#getQueueUrl(queue)
    const Entries = bodies.map((MessageBody, index) => ({ Id: String(index), MessageBody }))
    const { Failed = [] } = await this.#sqs.send(new SendMessageBatchCommand({ QueueUrl, Entries }))
    if (Failed.length > 0) {
      throw new Error(`SQS rejected messages: ${JSON.stringify(Failed)}`)
    }
  }

  /** Invokes the function that a stack output names, and returns its response. Throws if the function fails. */
  async invoke(outputName: string, request: object): Promise<string> {
    const command = new InvokeCommand({ FunctionName: this.getOutput(outputName), Payload: JSON.stringify(request) })
    const { FunctionError, Payload } = await this.#lambda.send(command, { abortSignal: this.#signal })

    const response = Payload?.transformToString() ?? ''
    if (FunctionError !== undefined) {
      throw new Error(`the function failed: ${response}`)
    }
    return response
  }

  /** Returns the CLI's output. Throws if it fails. */
  async runCli(...args: readonly string[]): Promise<string> {
    return checkExit(await this.runScript('dist/esm/bin/outbox.js', ...args))
  }

  /** Runs Node.js with the cluster's connection settings. */
  runScript(...args: readonly string[]): Promise<Exit> {
    return this.#programs.runNode(args, {
      OUTBOX_CLUSTER_ARN: this.getOutput('ClusterArn'),
      OUTBOX_SECRET_ARN: this.getOutput('MasterSecretArn'),
      OUTBOX_DATABASE: DATABASE,
    })
  }

  /** Receives and deletes a batch of messages, and returns their number. */
  async #receiveBatch(queue: QueueName): Promise<number> {
    const QueueUrl = await this.#getQueueUrl(queue)
    const { Messages = [] } = await this.#sqs.send(
      new ReceiveMessageCommand({
        QueueUrl,
        MaxNumberOfMessages: 10,
        WaitTimeSeconds: 2,
        MessageSystemAttributeNames: ['SentTimestamp'],
      }),
    )

    // Keep every message because a later check might be waiting for it.
    const messages = Messages.map(({ Body = '', Attributes }) => ({
      body: Body,
      sentAtMs: Number(Attributes?.SentTimestamp),
    }))
    this.#received.set(queue, [...(this.#received.get(queue) ?? []), ...messages])

    // Ignore errors, which only cause a message to arrive again.
    await Promise.allSettled(
      Messages.map(({ ReceiptHandle }) => this.#sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle }))),
    )
    return Messages.length
  }

  async #getQueueUrl(queue: QueueName): Promise<string | undefined> {
    const QueueName = this.getOutput(queueOutputs[queue]).split(':').at(-1)
    const { QueueUrl } = await this.#sqs.send(new GetQueueUrlCommand({ QueueName }))
    return QueueUrl
  }

  #buildStatement(sql: string): ExecuteStatementCommand {
    const resourceArn = this.getOutput('ClusterArn')
    const secretArn = this.getOutput('MasterSecretArn')
    return new ExecuteStatementCommand({ resourceArn, secretArn, database: DATABASE, sql })
  }
}

/** Returns the end of a script's output, or throws an error that contains it if the script failed. */
export function checkExit({ code, output }: Exit): string {
  if (code !== 0) {
    throw new Error(`exit code ${code ?? 'none'}\n${tail(output, OUTPUT_LINES)}`)
  }
  return tail(output, OUTPUT_LINES)
}
