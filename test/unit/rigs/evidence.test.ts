import { describe, expect, it } from 'vitest'
import { operate } from '../../rigs/chaos/operators.js'
import { chaosSql } from '../../rigs/chaos/engine/sql.js'
import { readCounts, readGauges, type ChaosDatabase } from '../../rigs/chaos/evidence.js'
import { SqlError, type SqlFailureKind } from '../../../src/core/model/errors.js'
import { measureBacklog } from '../../../src/core/relay/monitor-checks.js'
import { metricCatalog } from '../../../src/telemetry/metrics.js'

/** An empty database that returns 0 for every selected column. */
const emptyDatabase: ChaosDatabase = {
  sql: chaosSql.postgres,
  query: <Row>(sql: string) =>
    Promise.resolve([Object.fromEntries([...sql.matchAll(/AS "(\w+)"/g)].map(([, name]) => [name!, 0])) as Row]),
}

describe('the data collected after a chaos run', () => {
  it('includes a value from the database for every backlog gauge that the monitor emits', async () => {
    const emitted: string[] = []

    await measureBacklog({
      store: { backlog: () => Promise.resolve([]) },
      telemetry: { metric: (name) => emitted.push(name), log: () => undefined },
      deadline: { remainingMs: () => 1 },
    })
    emitted.push('BacklogAge', 'BacklogDepth') // An empty backlog emits neither of these.

    expect(Object.keys(await readGauges(emptyDatabase)).sort()).toEqual(emitted.sort())
  })

  it('includes only counter metrics that the product defines', async () => {
    const counts = await readCounts(emptyDatabase, () => 1)

    expect(counts).toContainEqual({ name: 'Retried', counted: 1, happened: 0 })
    expect(counts.filter(({ name }) => !(name in metricCatalog))).toEqual([])
  })
})

describe('a failed operator action in a chaos run', () => {
  const call = { action: 'redrive', maxRows: 1, filter: {} } as const
  const serverVersion = () => Promise.resolve('PostgreSQL')
  const operateWithError = (error: Error) => operate({ serverVersion, execute: () => Promise.reject(error) }, call)
  const sqlError = (kind: SqlFailureKind) => new SqlError(kind, 'no', { errorName: 'DatabaseErrorException' })

  it('is not recorded as a failure if the database error is transient', async () => {
    for (const kind of ['not-executed', 'rolled-back', 'ambiguous', 'transaction-lost'] as const) {
      expect(await operateWithError(sqlError(kind))).toEqual({ action: 'redrive', events: null, failure: null })
    }
  })

  it('is recorded as a failure after a permanent SQL error or a TypeError', async () => {
    expect(await operateWithError(sqlError('permanent'))).toMatchObject({ events: null, failure: 'SqlError: no' })
    expect(await operateWithError(new TypeError('bug'))).toMatchObject({ failure: 'TypeError: bug' })
  })
})
