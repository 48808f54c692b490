import type { RunTools } from '../../../scripts/support/cleanup.js'
import type { PartialConfig } from '../../../src/config/file/parse.js'
import { RESOURCE_ARN } from '../../../src/local/setup/database.js'
import { chaosSql } from '../chaos/engine/sql.js'
import type { Fleet } from '../chaos/fleet.js'
import { LambdaFleet } from '../chaos/lambda-fleet.js'
import { ProcessFleet } from '../chaos/process-fleet.js'
import { queryServer, type Database } from './database.js'

export const RELAY_LOGIN = { username: 'failover_relay', password: 'failover' }

/** Two relays with correct clocks. */
const CLOCK_SHIFTS_MS = [0, 0]

export interface RelaysOptions {
  /** `process` runs `outbox run` on direct connections. `lambda` runs the Lambda handler through the Data API. */
  readonly runtime: 'process' | 'lambda'
  readonly database: Database
  readonly awsEndpoint: string
  readonly config: PartialConfig
  readonly log: (line: string) => void
}

export interface Relays {
  readonly fleet: Fleet
  /** Describes each process that exited unexpectedly. */
  readonly crashes: readonly string[]
  /** Runs `outbox migrate` on the primary, and creates the relays' database user. */
  install(): Promise<void>
}

export async function prepareRelays(options: RelaysOptions, tools: RunTools): Promise<Relays> {
  const { runtime, database, awsEndpoint: endpoint, config, log } = options
  const databaseName = database.primary.databases('outbox').functions
  const relayUrl = Object.assign(new URL(database.url), RELAY_LOGIN, { pathname: databaseName })
  const common = { config, clockShiftsMs: CLOCK_SHIFTS_MS, log }

  const processes = await ProcessFleet.create({ ...common, endpoint, databaseUrl: relayUrl.href }, tools)
  const install = async (): Promise<void> => {
    await processes.migrate(database.url)
    const roles = 'outbox_relay, outbox_cleanup, outbox_monitor'
    const { primary } = database
    await queryServer(primary, chaosSql[primary.engine].createUser(RELAY_LOGIN.username, RELAY_LOGIN.password, roles))
  }
  if (runtime === 'process') {
    return { fleet: processes, crashes: processes.crashes, install }
  }

  const description = { endpoint, resourceArn: RESOURCE_ARN }
  const functions = new LambdaFleet({ ...common, description, database: databaseName })
  tools.atEnd(() => functions.stop())
  return { fleet: functions, crashes: [], install }
}
