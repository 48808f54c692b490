import type { RunTools } from '../../../scripts/support/cleanup.js'
import type { PartialConfig } from '../../../src/config/file/parse.js'
import { queueArn } from '../../../src/local/config/resources.js'
import { ACCOUNT, REGION } from '../../../src/local/protocol/service-call.js'
import type { LocalStack } from '../../../src/local/stack.js'
import { startTcpProxy, type TcpProxy } from '../../support/network/tcp-proxy.js'
import { joinFleets, type Fleet } from './fleet.js'
import { LambdaFleet } from './lambda-fleet.js'
import type { ChaosOptions } from './options.js'
import { ProcessFleet } from './process-fleet.js'
import type { ChaosDatabase } from './evidence.js'

export interface RelaysOptions extends Pick<ChaosOptions, 'runtime'> {
  readonly stack: LocalStack
  readonly plain: ChaosDatabase
  readonly config: PartialConfig
  /** There is one relay for each entry. */
  readonly clockShiftsMs: readonly number[]
  readonly log: (line: string) => void
}

export interface Relays {
  readonly fleet: Fleet
  /** The process relays reach the database through this proxy. */
  readonly proxy: TcpProxy
  readonly crashes: readonly string[]
}

/** These are the local stack's default destinations. A process creates nothing, so it needs their ARNs. */
const destinations: PartialConfig['destinations'] = {
  bus: { type: 'eventbridge', eventBusArn: `arn:aws:events:${REGION}:${ACCOUNT}:event-bus/bus` },
  queue: { type: 'sqs', queueArn: queueArn('queue') },
  fifo: { type: 'sqs', queueArn: queueArn('fifo.fifo') },
  topic: { type: 'sns', topicArn: `arn:aws:sns:${REGION}:${ACCOUNT}:topic` },
}
const credentials = { username: 'chaos_process', password: 'chaos' }

/** Prepares the relays of a run: Lambda functions, processes, or half of each. */
export async function prepareRelays(options: RelaysOptions, tools: RunTools): Promise<Relays> {
  const { runtime, stack, plain, config, clockShiftsMs, log } = options
  const { description, databaseServer } = stack
  const database = databaseServer.databases('outbox').functions

  const lambdaCount = Math.floor(clockShiftsMs.length * { lambda: 1, both: 0.5, process: 0 }[runtime])
  const lambdas = new LambdaFleet({
    description,
    database,
    config,
    clockShiftsMs: clockShiftsMs.slice(0, lambdaCount),
    log,
  })
  tools.atEnd(() => lambdas.stop())

  await plain.query(
    plain.sql.createUser(credentials.username, credentials.password, 'outbox_relay, outbox_cleanup, outbox_monitor'),
  )
  const proxy = await startTcpProxy(databaseServer.port)
  tools.atEnd(() => proxy.stop())

  const processes = await ProcessFleet.create(
    {
      endpoint: description.endpoint,
      databaseUrl: proxy.url(Object.assign(new URL(databaseServer.url(database)), credentials).href),
      config: { destinations, ...config },
      clockShiftsMs: clockShiftsMs.slice(lambdaCount),
      log,
    },
    tools,
  )
  return { fleet: joinFleets(lambdas, lambdaCount, processes), proxy, crashes: processes.crashes }
}
