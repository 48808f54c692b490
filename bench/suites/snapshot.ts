// Counts the buffers that PostgreSQL reads after many deliveries, with and without a long-running snapshot.
import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import type pg from 'pg'
import { build } from '../../scripts/build.mjs'
import { withTools, type RunTools } from '../../scripts/support/cleanup.js'
import { waitFor } from '../../scripts/support/poll.js'
import { queueArn } from '../../src/local/config/resources.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import { ProcessFleet } from '../../test/rigs/chaos/process-fleet.js'
import { DeliverySink } from '../../test/support/deliveries/sink.js'
import { DESTINATION, PAYLOAD } from '../../test/support/load/workload.js'
import { connectPostgres, install } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import type { Result, Suite } from '../support/suite.js'

/** While buffers are counted, events are written at this rate, unless the machine is slower. */
const EVENTS_PER_SECOND = 1000
/** These events take ten seconds, so the count includes several renewals of the floors. */
const COUNTED_EVENTS = 10_000
/** The typical claim size at that rate. */
const CLAIM_ROWS = 40
const CLAIM_KEYS = 1000
const PROCESS_KEYS = 200

interface Server {
  readonly url: string
  readonly connect: () => Promise<pg.Client>
  /** Opens the long-running snapshot, if this run has one. Call it before writing the history. */
  readonly holdSnapshot: () => Promise<unknown>
}

type BufferCounter = (server: Server, history: number, tools: RunTools) => Promise<number>

export const suite: Suite = async (context) => {
  const compare = async (measure: string, count: BufferCounter, history: number): Promise<Result> => {
    const run = async (isHeld: boolean): Promise<number> => {
      const buffers = await withTools('snapshot', async (tools) =>
        count(await startServer(isHeld, tools), history, tools),
      )
      context.say(`${measure}, ${isHeld ? 'held' : 'no'} snapshot: ${formatNumber(buffers)} buffers`)
      return buffers
    }

    return {
      measure: `${measure} after ${formatNumber(history)} deliveries under a held snapshot`,
      unit: 'buffers',
      value: await run(true),
      baseline: { name: 'no snapshot', value: await run(false) },
      target: { atMost: 2.5 },
    }
  }
  return [
    await compare(`a claim of ${CLAIM_ROWS} events and its settlement`, countBuffersPerClaim, context.size(300_000)),
    await compare(
      `writing and delivering an event of ${PROCESS_KEYS} keys`,
      countBuffersPerEvent,
      context.size(60_000),
    ),
  ]
}

async function startServer(isHeld: boolean, tools: RunTools): Promise<Server> {
  const server = await startPostgres({ binDirectory: process.env['OUTBOX_POSTGRES_BIN'] })
  tools.atEnd(() => server.stop())
  const url = server.url('postgres')

  const connect = async (): Promise<pg.Client> => {
    const client = await connectPostgres(url)
    tools.atEnd(() => client.end())
    return client
  }

  const holdSnapshot = async (): Promise<unknown> =>
    isHeld ? (await connect()).query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1') : undefined
  return { url, connect, holdSnapshot }
}

/** Returns the mean number of buffers that `claim()` and `settle()` read together. */
const countBuffersPerClaim: BufferCounter = async ({ url, connect, holdSnapshot }, history) => {
  await install('postgres', url, 'outbox')
  await holdSnapshot()
  const [writer, relay] = [await connect(), await connect()]

  let written = 0
  const writeBatch = async (): Promise<void> => {
    await write(writer, written, CLAIM_ROWS, CLAIM_KEYS)
    written += CLAIM_ROWS
  }

  while (written < history) {
    await writeBatch()
    await claimAndSettle(relay)
  }
  // Vacuum manually because a real history would take long enough for autovacuum to run.
  await writer.query('VACUUM outbox.queue, outbox.leases, outbox.destinations')

  const counts: number[] = []
  await runAtRate(2 * COUNTED_EVENTS, CLAIM_ROWS, async () => {
    await writeBatch()

    // These counters can be read only until the transaction ends.
    await relay.query('BEGIN')
    const before = await countTransactionBuffers(relay)
    await claimAndSettle(relay)
    counts.push((await countTransactionBuffers(relay)) - before)
    await relay.query('COMMIT')
  })

  // Ignore the first half, while leases from the accelerated history are still expiring.
  const steadyCounts = counts.slice(counts.length / 2)
  return steadyCounts.reduce((sum, buffers) => sum + buffers, 0) / steadyCounts.length
}

/**
 * Returns the buffers read per event across all sessions. Each event is written in a separate transaction and delivered
 * by `outbox run`.
 */
const countBuffersPerEvent: BufferCounter = async ({ url, connect, holdSnapshot }, history, tools) => {
  await build()
  const sink = new DeliverySink(history + COUNTED_EVENTS, PROCESS_KEYS)
  const config = { destinations: { [DESTINATION]: { type: 'sqs', queueArn: queueArn(DESTINATION) } } } as const
  const options = {
    endpoint: await sink.listen(tools),
    databaseUrl: url,
    config,
    clockShiftsMs: [0],
    log: () => undefined,
  }

  const fleet = await ProcessFleet.create(options, tools)
  await fleet.migrate(url)
  fleet.start()

  await holdSnapshot()
  const writer = await connect()
  let written = 0

  const deliver = async (events: number): Promise<number> => {
    await runAtRate(events, 1, async () => {
      await write(writer, written++, 1, PROCESS_KEYS)
    })
    await waitFor(
      'the delivery of all events',
      { seconds: 600 },
      () => sink.arrived === written || fleet.crashes.length > 0,
    )
    if (fleet.crashes.length > 0) {
      throw new Error(fleet.crashes[0])
    }
    return countAllSessionBuffers(writer, written)
  }

  const before = await deliver(history)
  return ((await deliver(COUNTED_EVENTS)) - before) / COUNTED_EVENTS
}

/** Repeats `step`, which handles `eventsPerStep` events, until the total reaches `events`. */
async function runAtRate(events: number, eventsPerStep: number, step: () => Promise<void>): Promise<void> {
  const startMs = performance.now()
  for (let done = 0; done < events; done += eventsPerStep) {
    const aheadMs = startMs + (1000 * done) / EVENTS_PER_SECOND - performance.now()
    if (aheadMs > 0) {
      await pause(aheadMs)
    }
    await step()
  }
}

/** Writes the events that are numbered from `first`. The sink finds an event's number in its payload. */
function write(client: pg.Client, first: number, count: number, keys: number): Promise<unknown> {
  return client.query({
    name: 'write',
    text: `INSERT INTO outbox.events (event_type, ordering_key, payload)
      SELECT 'OrderCreated', 'key-' || n % $3, json_build_object('name', 'event#' || n, 'text', CAST($4 AS text))
      FROM generate_series(CAST($1 AS integer), $2) AS n`,
    values: [first, first + count - 1, keys, PAYLOAD.text],
  })
}

async function claimAndSettle(relay: pg.Client): Promise<void> {
  const lease = randomUUID()
  const { rows } = await relay.query<{ id: string }>(
    `SELECT id FROM outbox.claim($1, 'bench', '{"${DESTINATION}": {}}', 1, ${2 * CLAIM_ROWS}, 700000, 15000, 0)`,
    [lease],
  )
  const outcomes = rows.map(({ id }) => ({ id, messageId: id }))
  await relay.query('SELECT FROM outbox.settle($1)', [JSON.stringify([{ destination: DESTINATION, lease, outcomes }])])
}

async function countTransactionBuffers(client: pg.Client): Promise<number> {
  const { rows } = await client.query<{ buffers: string }>(`SELECT sum(pg_stat_get_xact_blocks_fetched(oid)) AS buffers
    FROM pg_class
    WHERE relnamespace IN ('outbox'::regnamespace, 'pg_toast'::regnamespace)`)
  return Number(rows[0]?.buffers)
}

/**
 * A session reports its statistics with a delay, so this waits until they show all `events` as written and delivered.
 */
async function countAllSessionBuffers(client: pg.Client, events: number): Promise<number> {
  let buffers = NaN
  await waitFor('the statistics of all sessions', { seconds: 60 }, async () => {
    const { rows } = await client.query<{ buffers: string; inserted: string }>(`SELECT
        sum(pg_stat_get_blocks_fetched(oid)) AS buffers,
        min(pg_stat_get_tuples_inserted(oid)) FILTER (WHERE relname IN ('events', 'receipts')) AS inserted
      FROM pg_class
      WHERE relnamespace IN ('outbox'::regnamespace, 'pg_toast'::regnamespace)`)
    buffers = Number(rows[0]?.buffers)
    return Number(rows[0]?.inserted) >= events
  })
  return buffers
}
