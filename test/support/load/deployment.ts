import type { RunTools } from '../../../scripts/support/cleanup.js'
import { waitFor } from '../../../scripts/support/poll.js'
import type { PlainSql } from '../../../src/local/server/contract.js'
import type { LocalStack } from '../../../src/local/stack.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { holdToCpuShare } from './cpu-share.js'
import type { DeliverySink } from '../deliveries/sink.js'
import { startRigStack, type StartStack } from './stack.js'
import { CALL_MS, DESTINATION, buildSeriesSql, PAYLOAD } from './workload.js'

const ROWS_PER_INSERT = 2000

export interface Deployment {
  readonly stack: LocalStack
  readonly database: PlainSql
  /** Writes the events numbered from `first`, each with a payload of 1 kB. */
  readonly write: (first: number, count: number) => Promise<void>
  /** Kills the scheduled relay but not its helpers. */
  readonly killRelay: () => void
  /** Counts the log lines with this id so far. */
  readonly logged: (id: string) => number
}

/**
 * Starts the built functions on their default schedules. The relay is limited to the CPU share that Lambda allocates
 * for its default memory.
 */
export async function startDeployment(
  tools: RunTools,
  sink: DeliverySink,
  { engine = 'postgres', startStack }: { readonly engine?: EngineName; readonly startStack?: StartStack } = {},
): Promise<Deployment> {
  const relayPids = new Set<number>()
  const lines: string[] = []
  const { stack } = await startRigStack(tools, {
    engine,
    startStack,
    config: { destinations: { [DESTINATION]: { type: 'sqs', create: {} } } },
    environment: {
      AWS_ENDPOINT_URL_SQS: await sink.listen(tools),
      NODE_OPTIONS: `--import=${new URL('function-hooks.mjs', import.meta.url).href}`,
    },
    onLog(line) {
      const pid = /^relay-1 pid (\d+)$/.exec(line)?.[1]
      if (pid !== undefined) {
        relayPids.add(Number(pid))
      }
      if (!line.includes('"_aws"')) {
        lines.push(line)
      }
    },
  })

  const database = await stack.databaseServer.open(stack.description.database)
  tools.atEnd(() => database.close())
  await waitFor(
    'the first relay pass',
    { seconds: 120 },
    async () => (await database.query('SELECT 1 FROM outbox.passes')).length > 0,
  )

  stack.faults.set({ rules: [{ service: 'rds-data', fault: { kind: 'latency', ms: CALL_MS } }] })
  holdToCpuShare(tools, (signal) => {
    for (const pid of relayPids) {
      if (stack.signalRelay(pid, signal) === 'gone') {
        relayPids.delete(pid)
      }
    }
  })

  return {
    stack,
    database,
    killRelay() {
      // Kill the process directly because the stack doesn't restart relays that it killed. Sending SIGSTOP through the
      // stack confirms that it still owns the process.
      for (const pid of relayPids) {
        if (stack.signalRelay(pid, 'SIGSTOP') === 'sent') {
          process.kill(pid, 'SIGKILL')
        }
      }
    },
    logged: (id) => lines.filter((line) => line.includes(`"${id}"`)).length,
    async write(first, count) {
      for (let done = 0; done < count; done += ROWS_PER_INSERT) {
        const number = `(n + ${first + done} - 1)`
        await database.query(`INSERT INTO outbox.events (event_type, ordering_key, payload)
          SELECT 'OrderCreated', CONCAT('key-', ${number} % ${sink.keys}), CONCAT('["event#', ${number}, '", "${PAYLOAD.text}"]')
          FROM ${buildSeriesSql(engine, Math.min(ROWS_PER_INSERT, count - done))}
          ORDER BY n`)
      }
    },
  }
}
