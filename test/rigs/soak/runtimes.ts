import { startDeployment } from '../../support/load/deployment.js'
import { build } from '../../../scripts/build.mjs'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { waitFor } from '../../../scripts/support/poll.js'
import { queueArn } from '../../../src/local/config/resources.js'
import { startMysql } from '../../../src/local/mysql/server.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import type { PlainSql } from '../../../src/local/server/contract.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { chaosSql } from '../chaos/engine/sql.js'
import { ProcessFleet } from '../chaos/process-fleet.js'
import type { DeliverySink, Reaction } from '../../support/deliveries/sink.js'

export interface Usage {
  /** The relay's resident memory. */
  readonly megabytes: number
  readonly connections: number
}

/** An outbox whose relays deliver to the sink. */
interface Relays {
  readonly database: PlainSql
  readonly databaseUrl: string
  readonly readUsage?: () => Promise<Usage>
  /** Lists problems other than delivery violations. */
  readonly violations: () => readonly string[]
}

/** The relays that a soak can run, each with the default of `--max-wait-seconds`. */
export const runtimes = {
  process: { start: startProcess, maxWaitSeconds: 5 },
  lambda: { start: startLambdas, maxWaitSeconds: 120 },
} as const

const CONNECTIONS_SQL = {
  postgres: "SELECT 1 FROM pg_stat_activity WHERE usename = 'soak'",
  // While a session runs a routine, the process list shows the routine's definer as its user.
  mysql: "SELECT 1 FROM information_schema.processlist WHERE db = 'outbox'",
}
const EVENTS_PER_CRASH = 100_000
/** The fraction of requests and database calls affected by each kind of fault. */
const FAULT_RATE = 0.002

/** Starts one `outbox run` with the default settings, and a retention so short that cleanup has work. */
async function startProcess(engine: EngineName, sink: DeliverySink, tools: RunTools): Promise<Relays> {
  await build()
  const server = await (engine === 'mysql'
    ? startMysql()
    : startPostgres({ binDirectory: process.env['OUTBOX_POSTGRES_BIN'] }))
  tools.atEnd(() => server.stop())
  const database = await server.open('shop')
  tools.atEnd(() => database.close())

  const databaseUrl = server.url('shop')
  const relayUrl = Object.assign(new URL(server.url(engine === 'mysql' ? 'outbox' : 'shop')), {
    username: 'soak',
    password: 'soak',
  })

  const errors: string[] = []
  let metricsUrl = ''
  const fleet = await ProcessFleet.create(
    {
      endpoint: await sink.listen(tools),
      databaseUrl: relayUrl.href,
      config: { destinations: { queue: { type: 'sqs', queueArn: queueArn('queue') } }, retentionDays: 0.001 },
      clockShiftsMs: [0],
      log(line) {
        if (line.includes('"level":"ERROR"')) {
          errors.push(line)
        }
        if (line.includes('"process-started"')) {
          metricsUrl = `${/"url":"([^"]+)"/.exec(line)?.[1]}/metrics`
        }
      },
    },
    tools,
  )

  await fleet.migrate(databaseUrl)
  await database.query(chaosSql[engine].createUser('soak', 'soak', 'outbox_relay, outbox_cleanup, outbox_monitor'))
  fleet.start()
  await waitFor('the first relay pass', { seconds: 180 }, async () => {
    if (fleet.crashes.length > 0) {
      throw new Error(fleet.crashes[0])
    }
    return (await database.query("SELECT 1 FROM outbox.passes WHERE kind = 'relay'")).length > 0
  })

  return {
    database,
    databaseUrl,
    async readUsage() {
      const metrics = await (await fetch(metricsUrl, { headers: { connection: 'close' } })).text()
      const bytes = Number(/^process_resident_memory_bytes\S* (\d+)/m.exec(metrics)?.[1])
      return { megabytes: Math.round(bytes / 1e6), connections: (await database.query(CONNECTIONS_SQL[engine])).length }
    },
    violations: () => [...fleet.crashes, ...errors],
  }
}

/** Starts a default deployment with relay crashes and failing calls. The rate must be high enough to start helpers. */
async function startLambdas(engine: EngineName, sink: DeliverySink, tools: RunTools): Promise<Relays> {
  const { stack, database, logged, killRelay } = await startDeployment(tools, sink, { engine })
  let crashes = 0
  sink.react = (): Reaction => {
    if (sink.arrived > (crashes + 0.5) * Math.min(sink.arrivedAtMs.length, EVENTS_PER_CRASH)) {
      crashes += 1
      // The sender is nearly always a helper, and only the scheduled relay is restarted.
      if (crashes % 2 === 1) {
        killRelay()
      }
      return 'crash'
    }
    if (Math.random() < FAULT_RATE) {
      return 'throttle'
    }
    return Math.random() < FAULT_RATE ? 'drop-reply' : 'accept'
  }

  stack.faults.set({
    rules: (['throttle', 'drop-reply', 'reset'] as const).flatMap((kind) => [
      { service: 'rds-data', rate: FAULT_RATE, fault: { kind } },
      { service: 'lambda', rate: 0.03, fault: { kind } },
    ]),
  })
  return {
    database,
    databaseUrl: stack.description.databaseUrl,
    violations: () =>
      ['helper-started', 'relay-restarted'].filter((id) => logged(id) === 0).map((id) => `no relay logged ${id}`),
  }
}
