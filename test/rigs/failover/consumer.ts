import { setTimeout as pause } from 'node:timers/promises'
import { createPool } from 'mysql2/promise'
import pg from 'pg'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import * as mysqlClient from '../../../src/client/drivers/mysql2.js'
import * as pgClient from '../../../src/client/drivers/pg.js'
import type { HandleOptions } from '../../../src/client/inbox/inbox.js'
import type { ReceivedEvent } from '../../../src/core/model/received-event.js'
import { Arrivals, entryName } from '../../support/deliveries/judge.js'
import type { Database } from './database.js'
import { DESTINATION, type Destination } from './scenario.js'

const CONSUMER = 'failover'
const CONNECT_TIMEOUT_MS = 3_000
const HANDLER_TIMEOUT_MS = 5_000
const IDLE_MS = 50
const RETRY_MS = 300

type Handler = (event: ReceivedEvent, options: HandleOptions) => Promise<void>

/**
 * Records what arrives at the destination, and applies it in that order through the inbox. Reading is separate from
 * applying so that a consumer that's waiting for the database doesn't affect the measured delivery times.
 */
export class Consumer {
  readonly arrivals = new Arrivals()
  readonly receivedIds = new Set<string>()
  readonly #unapplied: ReceivedEvent[] = []
  #isStopped = false

  constructor(private readonly log: (line: string) => void) {}

  /** Whether every message that was received has been applied. */
  get isIdle(): boolean {
    return this.#unapplied.length === 0
  }

  start(destination: Destination, database: Database, tools: RunTools): void {
    const handle = createHandler(database, tools)
    const loops = [this.#repeat(() => this.#receive(destination)), this.#repeat(() => this.#applyNext(handle))]
    tools.atEnd(() => {
      this.#isStopped = true
      return Promise.all(loops)
    })
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      try {
        await step()
      } catch (error) {
        this.log(`consumer: ${String(error)}`)
        await pause(RETRY_MS)
      }
    }
  }

  async #receive(destination: Destination): Promise<void> {
    const bodies = await destination.receive()
    for (const body of bodies) {
      const event = JSON.parse(body) as ReceivedEvent
      this.arrivals.record(event.id, DESTINATION)
      this.receivedIds.add(event.id)
      this.#unapplied.push(event)
    }
    if (bodies.length === 0) {
      await pause(IDLE_MS)
    }
  }

  /** Keeps a message until its handler returns, as a broker does. */
  async #applyNext(handle: Handler): Promise<void> {
    const [event] = this.#unapplied
    if (event === undefined) {
      await pause(IDLE_MS)
      return
    }

    const endMs = Date.now() + HANDLER_TIMEOUT_MS
    await handle(event, { context: { getRemainingTimeInMillis: () => endMs - Date.now() } })
    this.#unapplied.shift()
  }
}

function createHandler({ primary, url }: Database, tools: RunTools): Handler {
  const applySql = ({ id }: ReceivedEvent): string =>
    `INSERT INTO chaos.applied (entry, replay_id) VALUES ('${entryName(id, DESTINATION)}', '')`

  if (primary.engine === 'mysql') {
    const pool = createPool({ uri: url, connectTimeout: CONNECT_TIMEOUT_MS })
    tools.atEnd(() => pool.end())
    const inbox = mysqlClient.createInbox({ consumer: CONSUMER, database: pool })
    return mysqlClient.eventHandler(inbox, { '*': (event, tx) => tx.query(applySql(event)) })
  }

  const pool = new pg.Pool({ connectionString: url, connectionTimeoutMillis: CONNECT_TIMEOUT_MS })
  pool.on('error', () => undefined)
  tools.atEnd(() => pool.end())
  const inbox = pgClient.createInbox({ consumer: CONSUMER, database: pool })
  return pgClient.eventHandler(inbox, { '*': (event, tx) => tx.query(applySql(event)) })
}
