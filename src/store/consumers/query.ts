import type { SqlExecutor, SqlParameter, SqlRow } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { readAllRows } from '../paging/large-results.js'
import type { SqlDialect } from '../shared/dialect.js'

/** Builds and runs one statement. */
export interface Query {
  readonly outbox: string
  readonly dialect: SqlDialect
  readonly parameters: Record<string, SqlParameter>
  /** Adds a parameter and returns its placeholder. */
  readonly bind: (value: SqlParameter) => string
  /** Runs a SELECT that's sorted by the `key` columns if its result can be large. */
  readonly read: (sql: string, key?: readonly string[]) => Promise<readonly SqlRow[]>
}

export async function createQuery(executor: SqlExecutor, schema: string): Promise<Query> {
  const { quoted, dialect } = await resolveEngine(executor)
  const parameters: Record<string, SqlParameter> = {}
  return {
    outbox: quoted(schema),
    dialect,
    parameters,
    bind(value) {
      const name = `p${Object.keys(parameters).length}`
      parameters[name] = value
      return `:${name}`
    },
    read: (sql, key = []) => readAllRows(executor, { sql, parameters, repeatable: true }, key),
  }
}
