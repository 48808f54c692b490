import { randomUUID } from 'node:crypto'
import { ExecuteStatementCommand, RDSDataClient } from '@aws-sdk/client-rds-data'
import { DeleteMessageCommand, GetQueueUrlCommand, ReceiveMessageCommand, SQSClient } from '@aws-sdk/client-sqs'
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
const queueOutputs = { destination: 'DestinationEventsArn', bus: 'BusQueueArn', alarm: 'AlarmQueueArn' } as const
export type QueueName = keyof typeof queueOutputs

/** Uses the deployed outbox through public AWS APIs. Every resource that it touches comes from a stack output. */
export class DeployedOutbox {
  readonly #reader = new RDSDataClient({ requestHandler })
  // A retry could insert an event twice.
  readonly #writer = new RDSDataClient({ requestHandler, maxAttempts: 1 })
  readonly #sqs = new SQSClient({ requestHandler, useQueueUrlAsEndpoint: false })
  readonly #programs: Programs
  readonly #signal: AbortSignal
  readonly #received = new Map<QueueName, string[]>()
  #outputs = new Map<string | undefined, string | undefined>()

  constructor(programs: Programs, signal: AbortSignal) {
    this.#programs = programs
    this.#signal = signal
  }

  async loadOutputs(stack: ThrowawayStack): Promise<void> {
    const { Outputs = [] } = (await stack.describe()) ?? {}
    this.#outputs = new Map(Outputs.map(({ OutputKey, OutputValue }) => [OutputKey, OutputValue]))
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
    const QueueName = this.getOutput(queueOutputs[queue]).split(':').at(-1)
    const { QueueUrl } = await this.#sqs.send(new GetQueueUrlCommand({ QueueName }))
    const { Messages = [] } = await this.#sqs.send(
      new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: 10, WaitTimeSeconds: 2 }),
    )

    // Keep every message because a later check might be waiting for it.
    const bodies = [...(this.#received.get(queue) ?? []), ...Messages.map(({ Body = '' }) => Body)]
    this.#received.set(queue, bodies)

    for (const { ReceiptHandle } of Messages) {
      // Ignore errors. The message might be deleted anyway, so the next poll wouldn't find it.
      await this.#sqs.send(new DeleteMessageCommand({ QueueUrl, ReceiptHandle })).catch(() => undefined)
    }
    return bodies.find(isMatch)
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
      AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true',
    })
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
