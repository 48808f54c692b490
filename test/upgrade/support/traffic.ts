import { setTimeout as sleep } from 'node:timers/promises'
import mysql from 'mysql2/promise'
import pg from 'pg'
import type { LocalStackDescription } from '../../../src/local/stack.js'
import { sqsEvent } from '../../../src/local/testing.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { readQueue, type Delivery } from '../../support/destinations/queue-reader.js'
import type { ClientLibrary } from './released.js'

const KEYS = 4
/** The first attempt at one in this many events fails. */
const FAILURE_INTERVAL = 3
/** Keeps the traffic from starving the migration on a small machine. */
const THINK_MS = 160
/** One call of a migration takes about this long on an idle machine. */
const IDLE_CALL_MS = 10
/** After this long without a call, a migration is either finished or possibly waiting for a writer. */
const STALL_MS = 120

class PlantedError extends Error {}

/**
 * Pauses for `ms`. On a busy machine, also waits for the migration to make the progress expected on an idle machine.
 */
async function pauseWithMigration(migrationCalls: () => number, ms: number): Promise<void> {
  let calls = migrationCalls()
  const targetCalls = calls + ms / IDLE_CALL_MS
  await sleep(ms)
  while (migrationCalls() > calls && migrationCalls() < targetCalls) {
    calls = migrationCalls()
    await sleep(STALL_MS)
  }
}

/** Runs writers and consumers as the `shop` user until they're stopped. */
export async function startTraffic(
  engine: EngineName,
  stack: LocalStackDescription,
  initialLibrary: ClientLibrary,
  migrationCalls = () => 0,
) {
  const think = (ms: number) => pauseWithMigration(migrationCalls, ms)
  const url = Object.assign(new URL(stack.databaseUrl), { username: 'shop', password: 'any' }).href
  const mysqlPool = engine === 'mysql' ? mysql.createPool(url) : undefined
  const pool = (mysqlPool ?? new pg.Pool({ connectionString: url })) as pg.Pool
  const connect = async () =>
    mysqlPool === undefined ? pool.connect() : ((await mysqlPool.getConnection()) as unknown as pg.PoolClient)

  const state = { libraries: [initialLibrary], errors: [] as string[], written: [] as string[], isWriting: true }
  const library = (turn: number) => state.libraries[turn % state.libraries.length]!
  /** Names each release's writer, consumer and failing consumer when they make progress. A test can clear this set. */
  const activePrograms = new Set<string>()
  const markActive = (role: string, release: ClientLibrary) =>
    activePrograms.add(`${role} ${state.libraries.indexOf(release)}`)
  const recordError = (error: unknown) => void state.errors.push(String(error))
  /** Each key's events in commit order. A writer records its event while it holds the key's lock. */
  const committed = new Map<string, string[]>()

  const write = async (writer: number) => {
    const client = await connect()
    for (let turn = 0; state.isWriting; turn++) {
      const keys = [turn, turn + writer + 1].map((n) => `key-${n % KEYS}`)
      try {
        await client.query('BEGIN')
        // The snapshot of this transaction may be older than a table that the upgrade creates.
        await client.query('SELECT COUNT(*) FROM effects')
        await think(THINK_MS)

        const events = keys.map((orderingKey) => ({
          eventType: 'Live',
          destination: 'fifo',
          payload: {},
          orderingKey,
          idempotencyKey: `${writer}-${turn}-${orderingKey}`,
        }))
        const release = library(writer)
        const ids = await release.createOutbox().write(client, events)

        // On MySQL, rolling back the very first event of a key can deadlock those who wait for it, with or without an
        // upgrade.
        const shouldCommit = turn % 7 !== 6
        if (shouldCommit) {
          keys.forEach((key, index) => committed.set(key, [...(committed.get(key) ?? []), ids[index]!]))
        }

        await think(THINK_MS / 4)
        await client.query(shouldCommit ? 'COMMIT' : 'ROLLBACK')
        if (shouldCommit) {
          state.written.push(...ids)
          markActive('writer', release)
        }
      } catch (error) {
        recordError(error)
        await client.query('ROLLBACK')
      }
      await think(THINK_MS)
    }
    client.release()
  }

  const createInbox = (release: ClientLibrary) =>
    release.createInbox({ database: pool, consumer: 'shop', ownsUnnamedInbox: true })
  const applyEffect = (tx: Pick<pg.ClientBase, 'query'>, id: string) => tx.query(`INSERT INTO effects VALUES ('${id}')`)

  const handle = async (id: string, turn: number) => {
    const release = library(turn)

    const { handled } = await createInbox(release).handle({ id }, (tx) => applyEffect(tx, id))
    if (handled) {
      markActive('consumer', release)
    }
  }

  const failIfDue = async (id: string, turn: number) => {
    if (turn % FAILURE_INTERVAL !== 0) {
      return
    }

    const release = library(turn / FAILURE_INTERVAL)
    const applyAndFail = async (_: unknown, tx: Pick<pg.ClientBase, 'query'>) => {
      await applyEffect(tx, id)
      throw new PlantedError()
    }
    const onFailure = (error: unknown) =>
      error instanceof PlantedError ? void markActive('failing consumer', release) : recordError(error)

    const options = { reportBatchItemFailures: true, onFailure }
    const handler = release.sqsHandler(createInbox(release), { Live: applyAndFail }, options)
    await handler(sqsEvent([{ id, eventType: 'Live', payload: {} }]))
  }

  let isReading = true
  let handling: Promise<unknown> = Promise.resolve()
  const arrived: Delivery[] = []
  const receive = (deliveries: readonly Delivery[]) => {
    for (const delivery of deliveries.slice(arrived.length)) {
      arrived.push(delivery)
      // After one release has handled a message, the other receives it too. An older message is also redelivered.
      const turn = arrived.length
      handling = handling.then(() =>
        Promise.all([
          failIfDue(delivery.eventId, turn)
            .then(() => handle(delivery.eventId, turn))
            .then(() => handle(delivery.eventId, turn + 1)),
          handle(arrived[turn >> 1]?.eventId ?? delivery.eventId, turn + 1),
        ]).catch(recordError),
      )
    }
    return !isReading
  }

  await pool.query('SELECT 1')
  const reading = readQueue(stack.endpoint, stack.queues['fifo']!, receive, Infinity)
  const writing = Promise.all([0, 1, 2].map(write))
  let stopped: Promise<void> | undefined

  const stopWriting = async () => {
    state.isWriting = false
    await writing
  }
  const stop = async () => {
    await stopWriting()
    isReading = false
    await reading
    await handling
    await pool.end()
  }
  return { state, committed, arrived, activePrograms, stopWriting, stop: () => (stopped ??= stop()) }
}
