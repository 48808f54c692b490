// Measures the database's CPU time per call, with cached plans and with the session reset that the Data API performs.
// The cost page and the simulator's `stream` scenario use the results.
import { randomUUID } from 'node:crypto'
import type { Connection } from 'mysql2/promise'
import { withTools } from '../../scripts/support/cleanup.js'
import * as mysqlDriver from '../../src/client/drivers/mysql2.js'
import * as pgDriver from '../../src/client/drivers/pg.js'
import type { Outbox } from '../../src/client/writer/outbox.js'
import type { SqlExecutor, SqlResult } from '../../src/core/ports/index.js'
import { createOutboxStore } from '../../src/store/relay/outbox-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { percentile } from '../../test/support/load/statistics.js'
import { DESTINATION, PAYLOAD } from '../../test/support/load/workload.js'
import { engineTitles } from '../support/outboxes.js'
import type { Result, Suite, SuiteContext } from '../support/suite.js'
import { type Client, type Service, startService } from '../support/transactions.js'

/** The typical size of a claim at 100 events per second. */
const EVENTS = 4
const TURNS_PER_ROUND = 30
const WARM_UP_TURNS = 15
const titles = {
  write: 'a write',
  claim: `a claim of ${EVENTS} events`,
  settle: 'their settlement',
  empty: 'an empty claim',
} as const

/** The CPU time of each call, in microseconds. */
type Turn = Readonly<Record<keyof typeof titles, number>>

export const suite: Suite = async (context) => {
  const run = (engine: EngineName) => withTools('database-cpu', (tools) => measure(engine, { ...context, ...tools }))
  return [...(await run('postgres')), ...(await run('mysql'))]
}

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const service = await startService(engine, 'no flushing', context)
  const [direct, pooled] = service.clients as [Client, Client]
  const cached = createTurnRunner(service, direct, () => Promise.resolve())
  const reset = createTurnRunner(service, pooled, () =>
    engine === 'mysql' ? (pooled as Connection).reset() : pooled.query('DISCARD ALL'),
  )

  const turns: { readonly cached: Turn; readonly reset: Turn }[] = []
  while (turns.length < WARM_UP_TURNS + TURNS_PER_ROUND * context.rounds) {
    turns.push({ cached: await cached(), reset: await reset() })
  }

  return (Object.keys(titles) as (keyof Turn)[]).map((call) => {
    const samples = (session: 'cached' | 'reset'): number[] =>
      turns.slice(WARM_UP_TURNS).map((turn) => turn[session][call])
    return {
      measure: `${engineTitles[engine]}, CPU time for ${titles[call]} after a reset`,
      unit: 'µs',
      value: percentile(samples('reset'), 0.5),
      baseline: { name: 'cached plans', value: percentile(samples('cached'), 0.5) },
    }
  })
}

/** Returns a function that writes, claims and settles one batch. The time of each call includes `release`. */
function createTurnRunner(
  { engine, serverMicroseconds }: Service,
  client: Client,
  release: () => Promise<unknown>,
): () => Promise<Turn> {
  const outbox = (engine === 'mysql' ? mysqlDriver : pgDriver).createOutbox() as Outbox<Client>
  const store = createOutboxStore(createExecutor(engine, client), { schema: 'outbox' })

  const measureCpu = async <Value>(call: () => Promise<Value>): Promise<readonly [number, Value]> => {
    const before = serverMicroseconds()
    const value = await call()
    await release()
    return [serverMicroseconds() - before, value]
  }

  const writeOne = async (): Promise<void> => {
    await client.query('BEGIN')
    await outbox.write(client, [{ eventType: 'OrderCreated', orderingKey: randomUUID(), payload: PAYLOAD }])
    await client.query('COMMIT')
  }

  const request = {
    relay: 'bench',
    leaseMs: 30_000,
    suspects: 'first-crash',
    maxRows: 500,
    maxBytes: 800_000,
    waitMs: 0,
  } as const
  const claimAll = () =>
    store.claim({
      ...request,
      lease: { token: randomUUID(), sendBy: { remainingMs: () => request.leaseMs } },
      limits: new Map([[DESTINATION, {}]]),
    })

  return async () => {
    let write = 0
    for (let i = 0; i < EVENTS; i++) {
      write += (await measureCpu(writeOne))[0] / EVENTS
    }

    const [claim, claims] = await measureCpu(claimAll)
    const outcomes = claims
      .flatMap(({ events }) => events)
      .map((event) => [event, { kind: 'delivered', messageId: event.id }] as const)
    if (outcomes.length !== EVENTS) {
      throw new Error(`claimed ${outcomes.length} events instead of ${EVENTS}`)
    }

    const [settle] = await measureCpu(() => store.settle([{ destination: DESTINATION, backoff: null, outcomes }]))
    const [empty] = await measureCpu(claimAll)
    return { write, claim, settle, empty }
  }
}

/** Bypasses the relay's pool because the benchmark must reset the session that ran each statement. */
function createExecutor(engine: EngineName, client: Client): SqlExecutor {
  const execute: SqlExecutor['execute'] = async ({ sql, parameters = {} }) => {
    const values: string[] = []
    const text = sql.replaceAll(/(?<!:):([a-z_]+)/g, (match, name: string) => {
      if (!(name in parameters)) {
        return match
      }
      values.push(parameters[name] as string)
      return engine === 'mysql' ? '?' : `$${values.length}`
    })

    const result = await client.query(text, values)
    return {
      rows: engine === 'mysql' ? (result as [SqlResult['rows']])[0] : (result as SqlResult).rows,
      updatedRows: 0,
      repeated: false,
    }
  }

  return {
    execute,
    serverVersion: async () =>
      (await execute({ sql: 'SELECT version() AS v', repeatable: true })).rows[0]?.['v'] as string,
  }
}
