import { setTimeout as pause } from 'node:timers/promises'
import { SqlError } from '../../../src/core/model/errors.js'
import type { DataApiDatabase } from '../../../src/db/data-api/database.js'
import { nextEventId } from '../../../src/client/writer/event-id.js'
import { createOutbox, type NewEvent } from '../../../src/client/drivers/data-api.js'
import type { ChaosSql, ServiceConnection } from './engine/sql.js'
import { buildChaosPayload, type Operation, type PlannedEvent } from './operations.js'

/** The outcomes that were confirmed to the writers. The database must agree with them. */
export interface WriteResults {
  readonly committed: Set<string>
  readonly rolledBack: Set<string>
  /** Transactions that failed or have an unknown outcome. */
  failed: number
  /** The number of completed operations. */
  done: number
}

export interface WritersOptions {
  readonly database: DataApiDatabase
  readonly databaseUrl: string
  readonly connect: ChaosSql['connect']
  readonly operations: readonly (readonly Operation[])[]
  readonly results: WriteResults
  readonly stop: AbortSignal
  /** Logs failed transactions to help trace violations. */
  readonly note: (line: string) => void
}

class RolledBack extends Error {}

/** Runs each planned operation at its scheduled time, or as soon as the writer's previous operation finishes. */
export async function runWriters({
  database,
  databaseUrl,
  connect,
  operations,
  results,
  stop,
  note,
}: WritersOptions): Promise<void> {
  const startedAtMs = performance.now()
  await Promise.all(
    operations.map(async (writerOperations, writer) => {
      const sql = new SqlWriter(() => connect(databaseUrl), results, note)
      const library = createLibraryWriter(database, results, note)
      for (const operation of writerOperations) {
        await pause(Math.max(0, startedAtMs + operation.atMs - performance.now()), undefined, { signal: stop }).catch(
          () => undefined,
        )
        if (stop.aborted) {
          break
        }

        const write = operation.by === 'sql' ? () => sql.write(operation, writer) : () => library(operation, writer)
        let outcome = await write()
        while (outcome === 'deadlock') {
          outcome = await write()
        }

        // Also repeat every other successful write to simulate a client that missed the response.
        if (operation.idempotent && (outcome === 'failed' || operation.number % 2 === 0)) {
          await write()
        }
        results.done += 1
      }
      await sql.end()
    }),
  )
}

type WriteOutcome = 'confirmed' | 'failed' | 'deadlock'

/** A deadlock victim is retried, as a service must do. */
function isDeadlock(error: unknown): boolean {
  const { code } = error as { readonly code?: string }
  return code === '40P01' || code === 'ER_LOCK_DEADLOCK'
}

/** Writes with the package's writer, through the Data API. */
function createLibraryWriter(database: DataApiDatabase, results: WriteResults, note: WritersOptions['note']) {
  const outbox = createOutbox()
  return async (operation: Operation, writer: number): Promise<WriteOutcome> => {
    const { events, end, holdMs, idempotent } = operation
    const newEvents = events.map((event, position): NewEvent => ({
      eventType: event.eventType,
      payload: buildChaosPayload(event, writer, operation.number),
      ...(event.key === null ? {} : { orderingKey: event.key }),
      ...(event.destination === null ? {} : { destination: event.destination }),
      ...(event.availableInMs === null ? {} : { availableAt: new Date(Date.now() + event.availableInMs) }),
      ...(idempotent ? { idempotencyKey: `${writer}/${operation.number}/${position}` } : {}),
    }))

    let ids: readonly string[] = []
    // IDs from attempts that the library rolled back and retried.
    const retriedIds: string[] = []
    try {
      await database.transaction(
        async (tx) => {
          retriedIds.push(...ids)
          if (ids.length > 0) {
            note(`writer: begins again: ${ids.join(' ')}`)
          }
          ids = await outbox.write(tx, newEvents, { onDuplicate: 'skip' })
          if (holdMs > 0) {
            await pause(holdMs)
          }
          if (end === 'rollback') {
            throw new RolledBack()
          }
        },
        { maxAttempts: 3 },
      )

      for (const id of ids) {
        results.committed.add(id)
      }
      if (!idempotent) {
        for (const id of retriedIds) {
          results.rolledBack.add(id)
        }
      }
      return 'confirmed'
    } catch (error) {
      // With an idempotency key, the ID might belong to another transaction's event.
      const isUndone = !idempotent && !(error instanceof SqlError && error.kind === 'ambiguous')
      if (isUndone) {
        for (const id of [...retriedIds, ...ids]) {
          results.rolledBack.add(id)
        }
      }

      if (error instanceof RolledBack) {
        return 'confirmed'
      }
      if (!(error instanceof SqlError)) {
        throw error
      }

      note(`writer: ${error.kind} ${error.errorName} ${error.message}: ${[...retriedIds, ...ids].join(' ')}`)
      results.failed += 1
      return 'failed'
    }
  }
}

/** Writes plain SQL over a dedicated connection, as a service in any language would. */
class SqlWriter {
  #client: ServiceConnection | undefined

  constructor(
    private readonly connect: () => Promise<ServiceConnection>,
    private readonly results: WriteResults,
    private readonly note: WritersOptions['note'],
  ) {}

  async write({ events, end, holdMs, number }: Operation, writer: number): Promise<WriteOutcome> {
    let isCommitting = false
    const ids: string[] = []
    try {
      const client = await this.#getConnection()
      await client.query('BEGIN')
      for (const event of events) {
        const id = nextEventId()
        ids.push(id)
        await client.query(insertSql(id, event, buildChaosPayload(event, writer, number)))
      }
      if (holdMs > 0) {
        await pause(holdMs)
      }

      isCommitting = end === 'commit'
      await client.query(end)
      for (const id of ids) {
        ;(isCommitting ? this.results.committed : this.results.rolledBack).add(id)
      }
      return 'confirmed'
    } catch (error) {
      if (!isDeadlock(error)) {
        this.results.failed += 1
      }
      this.note(`plain SQL: ${error instanceof Error ? error.message : 'unknown'}: ${ids.join(' ')}`)
      if (!isCommitting) {
        for (const id of ids) {
          this.results.rolledBack.add(id)
        }
      }
      await this.end()
      return isDeadlock(error) ? 'deadlock' : 'failed'
    }
  }

  async end(): Promise<void> {
    const client = this.#client
    this.#client = undefined
    await client?.end().catch(() => undefined)
  }

  async #getConnection(): Promise<ServiceConnection> {
    return (this.#client ??= await this.connect())
  }
}

/** Builds an INSERT statement. The rig's values never need escaping. */
export function insertSql(
  id: string,
  { eventType, key, destination, availableInMs, createdOffMs }: PlannedEvent,
  payload: string,
): string {
  const quote = (value: string | null) => (value === null ? 'NULL' : `'${value}'`)
  const fromNow = (ms: number) => `CURRENT_TIMESTAMP(3) + interval '${ms / 1000}' second`
  const columns = {
    id: quote(id),
    event_type: quote(eventType),
    payload: quote(payload),
    ordering_key: quote(key),
    destination: quote(destination),
    available_at: availableInMs === null ? 'NULL' : fromNow(availableInMs),
    created_at: fromNow(createdOffMs ?? 0),
  }
  return `INSERT INTO outbox.events (${Object.keys(columns).join(', ')}) VALUES (${Object.values(columns).join(', ')})`
}
