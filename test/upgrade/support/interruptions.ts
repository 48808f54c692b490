import { createHash } from 'node:crypto'
import type { SqlDatabase, SqlExecutor } from '../../../src/core/ports/index.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'

class Interrupted extends Error {}

/** Steps that a migration repeats for each routine. */
const REPETITIVE_STEPS: Readonly<Record<EngineName, RegExp>> = {
  // These create, grant or record a routine that nothing calls yet.
  mysql: /^(CREATE (FUNCTION|PROCEDURE)|GRANT EXECUTE|(COMMIT of )?INSERT INTO \S+migrations[^]*'functions\/)/,
  // These are rolled back, which leaves the state of the commit before them. Every commit gets an interruption.
  postgres: /^(CREATE OR REPLACE FUNCTION|INSERT INTO \S+migrations[^]*'functions\/)/,
}

/** Selects every step except the repetitive ones, of which it selects one in 16. Each interruption costs a migration. */
export function sampleSteps(engine: EngineName): Pick<RegExp, 'test'> {
  return {
    test: (step) => !REPETITIVE_STEPS[engine].test(step) || createHash('sha256').update(step).digest().readUInt8() < 16,
  }
}

/**
 * Runs `migration` repeatedly, interrupting each run after the first change or commit that no earlier run has made. The
 * database therefore passes through every state that a crash can leave. Returns the number of interruptions.
 */
export async function interruptAtEachStatement(
  database: SqlDatabase,
  migration: (database: SqlDatabase) => Promise<unknown>,
  afterInterruption: (statement: string) => Promise<void>,
  /** Limits the interruptions to these statements. A commit is named `COMMIT of <its first record>`. */
  only: Pick<RegExp, 'test'> = /^/,
) {
  const seen = new Set<string>()
  const interruptIfNew = (step: string) => {
    if (seen.has(step) || !only.test(step)) {
      return
    }
    seen.add(step)
    throw new Interrupted(step)
  }

  const watch = (executor: SqlExecutor, changes: string[]): SqlExecutor => ({
    serverVersion: (options) => executor.serverVersion(options),
    async execute(statement, options) {
      const result = await executor.execute(statement, options)
      if (/^\s*(SELECT|SET|WITH)\b/.test(statement.sql)) {
        return result
      }
      changes.push(statement.sql)
      interruptIfNew(statement.sql)
      return result
    },
  })

  const interrupting: SqlDatabase = {
    ...watch(database, []),
    async begin(options) {
      const transaction = await database.begin(options)
      const changes: string[] = []
      return {
        ...watch(transaction, changes),
        rollback: () => transaction.rollback(),
        async commit(commitOptions) {
          await transaction.commit(commitOptions)
          const record = changes.find((sql) => /^INSERT INTO \S+migrations/.test(sql))
          if (record !== undefined) {
            interruptIfNew(`COMMIT of ${record}`)
          }
        },
      }
    },
  }

  for (;;) {
    try {
      await migration(interrupting)
      return seen.size
    } catch (error) {
      if (!(error instanceof Interrupted)) {
        throw error
      }
      await afterInterruption(error.message)
    }
  }
}
