import type { RunTools } from '../../scripts/support/cleanup.js'
import { waitFor } from '../../scripts/support/poll.js'
import type { DestinationConfig } from '../../src/destinations/kinds.js'
import type { PlainSql } from '../../src/local/server/contract.js'
import { configure } from '../../src/store/routing/configure.js'
import { ProcessFleet } from '../../test/rigs/chaos/process-fleet.js'
import type { RigStack } from '../../test/support/load/stack.js'

export interface RelayProcessesOptions {
  readonly bench: RigStack
  readonly sql: PlainSql
  /** The name of the destination that receives all events. */
  readonly name: string
  readonly destination: DestinationConfig
  readonly relays: number
}

/** Starts `outbox run` with the default settings and waits until each process has started a run. */
export async function startRelayProcesses(options: RelayProcessesOptions, tools: RunTools): Promise<ProcessFleet> {
  const { bench, sql, name, destination, relays } = options
  const { description, databaseServer } = bench.stack
  const routes = [{ eventType: '*', to: [name] }]
  await configure(bench.database, 'outbox', { destinations: [name], routes })

  const countPasses = async (): Promise<number> =>
    (await sql.query("SELECT 1 FROM outbox.passes WHERE kind = 'relay'")).length
  const earlierPasses = await countPasses()

  const fleet = await ProcessFleet.create(
    {
      endpoint: description.endpoint,
      databaseUrl: databaseServer.url(databaseServer.databases('outbox').functions),
      config: { routes, destinations: { [name]: destination } },
      clockShiftsMs: Array.from({ length: relays }, () => 0),
      log: () => undefined,
    },
    tools,
  )
  fleet.start()

  await waitFor(
    'the start of the relays',
    { seconds: 180 },
    async () => fleet.crashes.length > 0 || (await countPasses()) >= earlierPasses + relays,
  )
  if (fleet.crashes.length > 0) {
    throw new Error(fleet.crashes[0])
  }
  return fleet
}
