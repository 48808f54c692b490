import type { RunTools } from '../../../../scripts/support/cleanup.js'
import type { LocalDatabaseServer, PlainSql } from '../../../../src/local/server/contract.js'
import type { EngineName } from '../../../../src/store/shared/engine-name.js'
import { mysql } from './mysql.js'
import { postgres } from './postgres.js'

/** The SQL and the connections that differ between the engines. */
export interface ChaosSql {
  /** Installs triggers that record changes to the outbox without affecting relays or operators. */
  install(sql: PlainSql, server: Pick<LocalDatabaseServer, 'restart'>): Promise<void>
  /** Returns the statement that creates a user with these roles, which are separated by commas. */
  createUser(name: string, password: string, roles: string): string
  /** The commit time of row `w` in microseconds since 1970, or 0 if the database doesn't record it. */
  readonly committedUs: string
  secondsSince(time: string): string
  /** Whether a row of `outbox.leases` still holds events. */
  readonly holds: string
  /** Ids of the events that an operator released. */
  readonly released: string
  /** Deadlocks since the server was started, as `deadlocks`. */
  readonly deadlocks: string
  /** Whether a rollback can leave a gap lock that blocks unrelated writers. */
  readonly hasGapLocks: boolean
  /** Returns the statements that begin a transaction at this isolation level. */
  begin(level: string): readonly string[]
  /** Runs an INSERT of one event and ignores a repeated idempotency key, as the documentation recommends. */
  insertUnlessRepeated(connection: ServiceConnection, insert: string): Promise<unknown>
  /** Opens a dedicated connection, as a service would. */
  readonly connect: (url: string) => Promise<ServiceConnection>
}

export interface ServiceConnection {
  readonly query: <Row extends object>(sql: string) => Promise<readonly Row[]>
  end(): Promise<unknown>
}

export const chaosSql: Readonly<Record<EngineName, ChaosSql>> = { postgres, mysql }

export const engineNames = Object.keys(chaosSql) as EngineName[]

/** Holds a snapshot like a report or dump. Returns a release function that throws if the snapshot was lost. */
export async function holdSnapshot(engine: EngineName, url: string, tools: RunTools): Promise<() => Promise<void>> {
  const connection = await chaosSql[engine].connect(url)
  tools.atEnd(() => connection.end())
  for (const statement of chaosSql[engine].begin('REPEATABLE READ')) {
    await connection.query(statement)
  }

  const countPasses = async (): Promise<number> => (await connection.query('SELECT 1 FROM outbox.passes')).length
  const passes = await countPasses()
  return async () => {
    if ((await countPasses()) !== passes) {
      throw new Error('the snapshot was not held: it sees later relay passes')
    }
    await connection.query('COMMIT')
  }
}
