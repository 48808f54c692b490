import pg from 'pg'
import { build } from '../../../scripts/build.mjs'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase, type DataApiDatabase } from '../../../src/db/data-api/database.js'
import { startLocalStack, type LocalStack, type LocalStackOptions } from '../../../src/local/stack.js'

export type StartStack = typeof startLocalStack

export interface RigStackOptions extends Omit<LocalStackOptions, 'port' | 'log'> {
  /** Starts another release's stack. Defaults to the current code. */
  readonly startStack?: StartStack | undefined
  /** Called with each line that the stack and its functions log. */
  readonly onLog?: (line: string) => void
}

/** A local stack that runs the current handlers, with Data API and direct access to its database. */
export interface RigStack {
  readonly stack: LocalStack
  /** Accesses the database through the Data API, as a service would. */
  readonly database: DataApiDatabase
  /** Runs a statement over a direct connection so that it isn't counted as a Data API call. */
  readonly query: <Row extends pg.QueryResultRow>(sql: string, values?: readonly unknown[]) => Promise<Row[]>
  /** Returns the number of Data API calls that the server has received. */
  dataApiCalls(): Promise<number>
  /** Returns the number of failed handler invocations. */
  failedInvocations(): number
  stop(): Promise<void>
}

let buildPromise: Promise<unknown> | undefined

export async function startRigStack(
  tools: RunTools,
  { onLog, startStack = startLocalStack, ...options }: RigStackOptions,
): Promise<RigStack> {
  await (buildPromise ??= build())

  let failureCount = 0
  const log = (line: string) => {
    onLog?.(line)
    if (/^\S+ invocation \S+ failed: /.test(line)) {
      failureCount += 1
    }
  }
  const stack = await startStack({ ...options, port: 0, log })

  const { endpoint, region, resourceArn, secretArn, database: name, databaseUrl } = stack.description
  const client = createRdsDataClient({
    endpoint,
    region,
    credentials: { accessKeyId: 'local', secretAccessKey: 'local' },
  })
  const pool = new pg.Pool({ connectionString: databaseUrl, max: 2 })
  // If the server closes a connection, the pool replaces it on the next call.
  pool.on('error', () => undefined)

  let stopping: Promise<void> | undefined
  const stop = async () => {
    await pool.end()
    client.destroy()
    await stack.stop()
  }

  const rigStack: RigStack = {
    stack,
    database: createDataApiDatabase({ client, resourceArn, secretArn, database: name }),
    query: async <Row extends pg.QueryResultRow>(sql: string, values: readonly unknown[] = []) =>
      (await pool.query<Row>(sql, [...values])).rows,
    async dataApiCalls() {
      const { calls } = await stack.state()
      return Object.entries(calls).reduce((sum, [call, count]) => (call.startsWith('rds-data.') ? sum + count : sum), 0)
    },
    failedInvocations: () => failureCount,
    stop: () => (stopping ??= stop()),
  }
  tools.atEnd(() => rigStack.stop())
  return rigStack
}
