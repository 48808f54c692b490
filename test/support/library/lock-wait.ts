// Makes a client give up on a call while the server continues. The call waits for a lock that the test holds, so it
// times out regardless of the machine's speed.
import { createRequire } from 'node:module'
import { inspect } from 'node:util'
import { afterAll } from 'vitest'
import { CONSUMER, type PlanDatabase } from './database.js'
import type { ClientTimeout } from './plans.js'

/** The pools' `query_timeout`, which only a statement that's stuck behind the lock reaches. */
export const QUERY_TIMEOUT_MS = 120_000
/** Releases the lock if the library waits for the server instead of giving up. */
const MAX_HOLD_MS = 10_000
/** A statement that ends with this clause waits for the lock. */
export const FROM_HELD_ROW = 'FROM locks WHERE id = 5 FOR UPDATE'

interface PgClient {
  query(this: PgClient, ...args: unknown[]): unknown
  readonly connectionParameters: { query_timeout: unknown }
}

let currentWait: LockWait | undefined
const controlledPrototypes = new WeakSet<PgClient>()

/** Lets a `LockWait` shorten `query_timeout` in each loaded copy of `pg`, because Prisma hides its connections. */
export function controlQueryTimeouts(): void {
  const modules = Object.entries(createRequire(import.meta.url).cache)
  for (const [, module] of modules.filter(([file]) => file.endsWith('/pg/lib/client.js'))) {
    const { prototype } = module!.exports as { prototype: PgClient }
    if (controlledPrototypes.has(prototype)) {
      continue
    }

    // oxlint-disable-next-line typescript/unbound-method
    const { query } = prototype
    controlledPrototypes.add(prototype)
    prototype.query = function (...args) {
      const timeoutMs = this.connectionParameters.query_timeout
      if (currentWait?.shouldTimeOut(this, args) === true) {
        this.connectionParameters.query_timeout = 1
      }
      try {
        return query.apply(this, args)
      } finally {
        this.connectionParameters.query_timeout = timeoutMs
      }
    }

    afterAll(() => {
      prototype.query = query
      controlledPrototypes.delete(prototype)
    })
  }
}

export class LockWait {
  /** The statements that reached `query_timeout`. */
  readonly timedOutSql: string[] = []
  /** Whether the client has given up on the waiting call. */
  hasGivenUp = false
  /** Text that only the waiting call contains. For a write, it's the ordering key to use. */
  readonly key: string

  #waitingClient: PgClient | undefined
  #earlierWaits = 0
  #released: Promise<unknown> | undefined
  #holdTimer: NodeJS.Timeout | undefined

  constructor(
    private readonly database: PlanDatabase,
    private readonly fault: ClientTimeout,
    planId: number,
  ) {
    this.key = { statement: FROM_HELD_ROW, write: `held/${planId}`, record: `message/${planId}` }[fault.call]
  }

  async hold(): Promise<void> {
    const lockSql = {
      statement: `SELECT id ${FROM_HELD_ROW}`,
      write: `INSERT INTO outbox.events (event_type, payload, ordering_key) VALUES ('Held', '{}', '${this.key}')`,
      record: `INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES ('${CONSUMER}', '${this.key}', '')`,
    }[this.fault.call]
    await this.database.rival.query('BEGIN')
    await this.database.rival.query(lockSql)
    this.#earlierWaits = await this.database.countLockWaits()

    this.#holdTimer = setTimeout(() => void this.release(), MAX_HOLD_MS)
    if (this.fault.method === 'query_timeout') {
      // oxlint-disable-next-line typescript/no-this-alias
      currentWait = this
    }
  }

  release(): Promise<unknown> {
    currentWait = undefined
    clearTimeout(this.#holdTimer)
    return (this.#released ??= this.database.rival.query('ROLLBACK'))
  }

  /** Waits for `call` until the client gives up on it. */
  async race(call: Promise<unknown>): Promise<unknown> {
    if (this.fault.method === 'query_timeout') {
      return call
    }

    const settled = Promise.allSettled([call]).then(() => 'settled' as const)
    for (;;) {
      const state = await Promise.race([settled, this.database.countLockWaits()])
      if (state === 'settled') {
        return call
      }
      if (state > this.#earlierWaits) {
        this.hasGivenUp = true
        void this.release()
        throw new Error("the caller's timer expired")
      }
    }
  }

  shouldTimeOut(client: PgClient, args: readonly unknown[]): boolean {
    if (this.#waitingClient === undefined && inspect(args).includes(this.key)) {
      this.#waitingClient = client
    }
    if (client !== this.#waitingClient) {
      return false
    }
    if (this.timedOutSql.length === this.fault.statements) {
      void this.release()
      return false
    }

    const [statement] = args as [string | { readonly text: string }]
    this.hasGivenUp = true
    this.timedOutSql.push(typeof statement === 'string' ? statement : statement.text)
    return true
  }
}
