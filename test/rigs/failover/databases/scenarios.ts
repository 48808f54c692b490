import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { listChildProcesses } from '../../../../src/local/server/processes.js'
import type { DatabaseServer } from '../database.js'
import type { Scenario } from '../scenario.js'
import { startTraffic, type TrafficOptions } from '../traffic.js'
import { runCutover } from './cutover.js'
import { changePostgresSetting, startMysqlPair, startPostgresPair, type ReplicatedDatabase } from './replicas.js'

/** The time until the promotion. Meanwhile, the last transactions of a read-only primary reach the replica. */
const OUTAGE_MS = 5_000

interface Failover extends Pick<TrafficOptions, 'runtime'> {
  readonly start: (tools: RunTools) => Promise<ReplicatedDatabase>
  readonly breakPrimary: (primary: DatabaseServer) => Promise<void>
}

function createFailover(name: string, { start, breakPrimary, runtime = 'process' }: Failover): Scenario {
  return {
    name,
    async run(tools) {
      const pair = await start(tools)
      const traffic = await startTraffic({ database: pair.database, runtime }, tools)

      await breakPrimary(pair.database.primary)
      await pause(OUTAGE_MS)
      await pair.promote()
      await traffic.expectRecovery('after the promotion')
      return traffic.finish()
    },
  }
}

const kill = (primary: DatabaseServer): Promise<void> => primary.crash()

/** The server keeps its connections and rejects their writes. */
function makeReadOnly(primary: DatabaseServer): Promise<void> {
  return changePostgresSetting(primary, 'default_transaction_read_only', 'on')
}

/** The server stops responding, and its connections stay open. */
async function freeze({ pid }: DatabaseServer): Promise<void> {
  process.kill(pid, 'SIGSTOP')
  for (const childPid of await listChildProcesses(pid)) {
    process.kill(childPid, 'SIGSTOP')
  }
}

export const databaseScenarios: readonly Scenario[] = [
  createFailover('postgres-killed', { start: startPostgresPair, breakPrimary: kill }),
  createFailover('postgres-read-only', { start: startPostgresPair, breakPrimary: makeReadOnly }),
  createFailover('postgres-hung', { start: startPostgresPair, breakPrimary: freeze }),
  createFailover('data-api-killed', { start: startPostgresPair, breakPrimary: kill, runtime: 'lambda' }),
  createFailover('data-api-read-only', { start: startPostgresPair, breakPrimary: makeReadOnly, runtime: 'lambda' }),
  createFailover('mysql-killed', { start: startMysqlPair, breakPrimary: kill }),
  { name: 'cutover', run: runCutover },
]
