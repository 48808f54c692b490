import { Client } from 'pg'
import { expect } from 'vitest'
import type { Template } from 'aws-cdk-lib/assertions'
import type { AlarmName } from '../../lib/monitoring/alarm-catalog.js'
import { type InvocationResult, type LocalStack, startLocalStack } from '../../src/local/stack.js'
import { buildLambdaEnvironment } from '../../src/local/lambda/environment.js'
import { LocalFunction } from '../../src/local/lambda/local-function.js'
import { resolveBuiltFile, resolveHandlerBundle } from '../../src/local/lambda/package-root.js'
import {
  watch,
  type AlarmDefinition,
  type AlarmState,
  type MetricValue,
  emittedValues,
} from '../support/deployment/alarm-evaluator.js'
import { outboxClients, type OutboxClients } from '../support/local-stack/outbox-clients.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { exampleTemplate, resource } from './synthesis.js'

export type RigHandler = 'relay' | 'monitor' | 'cleanup' | 'canary' | 'migrate'

const DAY_SECONDS = 86_400

const consumers = { stock: ['Stocked'] }

/**
 * CloudWatch retrieves more periods than it evaluates: two more according to its guide, and up to seven more in a
 * recording. Alarms must work in each case.
 */
const EXTRA_LOOKBACK_PERIODS = [0, 2, 7]

const buildMetricKey = (namespace: string, name: string, dimensions: Readonly<Record<string, string>>): string => {
  const sorted = Object.entries(dimensions)
    .map(([key, value]) => `${key}=${value}`)
    .sort()
  return [namespace, name, ...sorted].join(' ')
}

/**
 * Runs the real handlers on a local stack and evaluates the synthesized alarms against the metrics they emit.
 *
 * Time is simulated, so a test only takes as long as its invocations. Metrics are timestamped with the rig's clock, and
 * advancing that clock ages the queue's rows by the same amount.
 *
 * AWS/Lambda metrics are derived from the local host's record of each invocation. `Invocations` is 1. `Errors` is 1 if
 * the invocation threw, crashed or timed out, and 0 otherwise. Throttled invocations count toward neither metric.
 */
export class AlarmRig {
  readonly stack: LocalStack
  readonly clients: OutboxClients
  /** A direct connection as the database owner, bypassing the Data API. */
  readonly database: Client
  readonly #values = new Map<string, MetricValue[]>()
  readonly #functions: LocalFunction[] = []
  #nowSeconds = 0
  #watchedFrom = 0

  private constructor(stack: LocalStack, database: Client) {
    this.stack = stack
    this.clients = outboxClients(stack.description)
    this.database = database
  }

  static async start(): Promise<AlarmRig> {
    const late: { rig?: AlarmRig } = {}
    const stack = await startLocalStack({
      port: 0,
      relays: 0,
      config: { relay: longTimeouts, alarms: { consumers } },
      // Use long intervals so that only the rig invokes the functions.
      periods: { monitor: DAY_SECONDS, cleanup: DAY_SECONDS },
      log: (line) => late.rig?.hear(line),
    })

    const database = new Client({ connectionString: stack.description.databaseUrl })
    await database.connect()
    return (late.rig = new AlarmRig(stack, database))
  }

  async stop(): Promise<void> {
    await Promise.all(this.#functions.map((localFunction) => localFunction.stop()))
    this.clients.destroy()
    await this.database.end()
    await this.stack.stop()
  }

  /** Empties the outbox and clears all faults and recorded metrics. */
  async begin(): Promise<void> {
    this.stack.faults.clear()
    await this.database.query('TRUNCATE outbox.events, outbox.queue, outbox.leases, outbox.receipts')
    await this.database.query(`UPDATE outbox.destinations SET paused_until = '-infinity', failures = 0`)

    this.#values.clear()
    this.#nowSeconds = 0
    this.#watchedFrom = 0
  }

  /** Invokes a handler and records its metrics. */
  async invoke(handler: RigHandler, event?: unknown): Promise<InvocationResult> {
    return this.record(handler, await this.stack.invoke(handler, event))
  }

  /** Creates a copy of a function with different environment variables and the database owner's privileges. */
  configured(handler: RigHandler, variables: Readonly<Record<string, string>>, timeoutSeconds = 90): LocalFunction {
    const { endpoint, resourceArn, secretArn, database } = this.stack.description
    const databaseVariables = {
      OUTBOX_CLUSTER_ARN: resourceArn,
      OUTBOX_SECRET_ARN: secretArn,
      OUTBOX_DATABASE: database,
      OUTBOX_INSTALLATION: 'local',
      ...(handler === 'relay' ? { OUTBOX_PROFILE: 'drain' } : {}),
    }

    const localFunction = new LocalFunction(
      {
        name: handler,
        hostPath: resolveBuiltFile('local', 'lambda-host.mjs'),
        modulePath: resolveHandlerBundle(handler),
        timeoutSeconds,
        environment: { ...buildLambdaEnvironment(handler, endpoint), ...databaseVariables, ...variables },
      },
      () => undefined,
    )

    this.#functions.push(localFunction)
    return localFunction
  }

  /** Records the metrics that an invocation emitted and those that Lambda would have emitted. */
  record(handler: RigHandler, result: InvocationResult): InvocationResult {
    if (handler !== 'canary') {
      this.#recordLoggedMetrics(result.logs)
    }
    this.#recordLambdaMetric(handler, 'Invocations', 1)
    this.#recordLambdaMetric(handler, 'Errors', result.error === null ? 0 : 1)
    return result
  }

  /** Simulates consecutive relays that crash while holding the only event for the `queue` destination. */
  async crashRelays(count: number): Promise<void> {
    for (let crashes = 0; crashes < count; crashes++) {
      await this.database.query(`SELECT outbox.claim(gen_random_uuid(), 'gone', '{"queue": {}}', 9, 1, 700000, 0, 0)`)
      // A second claim would also expire the lease, but it would immediately claim the event again.
      await this.database.query(`SELECT outbox.expire_leases('queue')`)
      await this.pass(3600)
    }
  }

  /** Advances the clock and ages the database's timestamps by the same amount. */
  async pass(seconds: number): Promise<void> {
    this.#nowSeconds += seconds
    for (const [table, ...columns] of [
      ['queue', 'due_at', 'next_at', 'failed_at'],
      ['destinations', 'paused_until'],
      ['leases', 'until'],
      ['receipts', 'at'],
    ]) {
      const assignments = columns.map((column) => `${column} = ${column} - $1::interval`).join(', ')
      await this.database.query(`UPDATE outbox.${table} SET ${assignments}`, [`${seconds} s`])
    }
  }

  /** Runs an action once per period. Each period is one minute by default. */
  async periods(count: number, action: () => Promise<unknown> = () => Promise.resolve(), seconds = 60): Promise<void> {
    for (let period = 0; period < count; period++) {
      await action()
      await this.pass(seconds)
    }
  }

  /** Starts observing alarm states. Earlier metrics serve as the healthy baseline. */
  watch(): void {
    this.#watchedFrom = this.#nowSeconds
  }

  /** Asserts an alarm's sequence of states since `watch()` for each of CloudWatch's evaluation ranges. */
  expectStates(name: AlarmName, expected: readonly AlarmState[], destination?: string): void {
    const alarm = definition(name, destination)
    const values = this.#values.get(buildMetricKey(alarm.Namespace, alarm.MetricName, getDimensions(alarm))) ?? []
    for (const extra of EXTRA_LOOKBACK_PERIODS) {
      const states = watch(alarm, values, { from: this.#watchedFrom, to: this.#nowSeconds, extra })
      expect(
        states.slice(1),
        `${name} ${destination ?? ''}, ${extra} datapoints beyond its ${alarm.EvaluationPeriods}`,
      ).toEqual(expected)
    }
  }

  /** The number of canary events received since `begin()`. */
  get canaries(): number {
    return [...this.#values].filter(([key]) => key.includes(' CanaryAge ')).flatMap(([, values]) => values).length
  }

  /** Reads the canary's metrics from its logs. The bus invokes the canary, so there's no invocation result. */
  private hear(line: string): void {
    if (line.startsWith('canary ')) {
      this.#recordLoggedMetrics([line.slice('canary '.length)])
    }
  }

  #recordLoggedMetrics(logs: readonly string[]): void {
    for (const { namespace, name, dimensions, value } of emittedValues(logs)) {
      this.#recordMetric(namespace, name, dimensions, value)
    }
  }

  #recordLambdaMetric(handler: RigHandler, name: string, value: number): void {
    this.#recordMetric('AWS/Lambda', name, { FunctionName: getFunctionIdPrefix(handler) }, value)
  }

  #recordMetric(namespace: string, name: string, dimensions: Readonly<Record<string, string>>, value: number): void {
    const key = buildMetricKey(namespace, name, dimensions)
    const values = this.#values.get(key) ?? []
    this.#values.set(key, [...values, { atSeconds: this.#nowSeconds, value }])
  }
}

const getFunctionIdPrefix = (handler: RigHandler): string =>
  `Outbox${handler.charAt(0).toUpperCase()}${handler.slice(1)}Function`

/** Function names aren't known until deployment, so use the logical ID without its hash instead. */
function getDimensions({ Dimensions }: AlarmDefinition): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Dimensions.map(({ Name, Value }) => [
      Name,
      typeof Value === 'string' ? Value : (Value as { readonly Ref: string }).Ref.replace(/[0-9A-F]{8}$/, ''),
    ]),
  )
}

/** An AWS configuration with the same installation name and destinations as the local stack. */
const configuration = {
  installation: 'local',
  destinations: {
    bus: { type: 'eventbridge', eventBusArn: 'arn:aws:events:eu-central-1:111122223333:event-bus/bus' },
    queue: { type: 'sqs', queueArn: 'arn:aws:sqs:eu-central-1:111122223333:queue' },
    fifo: { type: 'sqs', queueArn: 'arn:aws:sqs:eu-central-1:111122223333:fifo.fifo' },
    topic: { type: 'sns', topicArn: 'arn:aws:sns:eu-central-1:111122223333:topic' },
  },
  routes: [{ eventType: '*', to: 'bus' }],
  canary: 'on',
  alarms: { consumers },
}
let template: Template | undefined
export const rigTemplate = (): Template => (template ??= exampleTemplate(configuration))

/** Returns a synthesized alarm. `destination` only applies to per-destination alarms. */
export function definition(name: AlarmName, destination = 'bus'): AlarmDefinition {
  const isPerDestination = name === 'backlogAge' || name === 'canaryMissing'
  const id = `Outbox${name.charAt(0).toUpperCase()}${name.slice(1)}Alarm${isPerDestination ? destination : ''}`
  return resource(rigTemplate(), 'AWS::CloudWatch::Alarm', id).Properties as unknown as AlarmDefinition
}
