import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { KEYWORDS, statements } from '../rigs/statements.js'
import { startEngineDataApi } from '../support/database/engine-data-api.js'
import { isMysql } from '../support/database/engine.js'

// A service may write its event only if `updatedRows` is positive, so an incorrect count loses events.

const api = await startEngineDataApi()
const query = (sql: string) => ('db' in api ? api.db.query(sql) : api.query(sql))
const items = isMysql ? `${api.database}.items` : 'items'
const database = api.databaseAs()

const columns = KEYWORDS.map((word) => `${isMysql ? `\`${word}\`` : `"${word}"`} varchar(200) DEFAULT ''`)
await query(`CREATE TABLE ${items} (id int PRIMARY KEY, is_changed int DEFAULT 0, ${columns.join(', ')})`)
const major = Number(/\d+/.exec(await database.serverVersion())?.[0])
const dialect = isMysql ? 'mysql' : major >= 17 ? 'postgres-17' : 'postgres'

const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const numRuns = Number(process.env['OUTBOX_LIBRARY_PLANS'] ?? 300)
const timeout = 120_000 + numRuns * 200

test(
  `updatedRows equals the number of rows that a random Data API statement changed (OUTBOX_SEED=${seed})`,
  { timeout },
  async () => {
    const property = fc.property(statements(dialect), async (statement) => {
      await query(`DELETE FROM ${items}`)
      await query(`INSERT INTO ${items} (id) VALUES (1), (2)`)

      const { updatedRows } = await database.execute({ ...statement, repeatable: false })

      const written = (await query(`SELECT id FROM ${items} WHERE is_changed = 1`)).length
      const deleted = 2 - (await query(`SELECT id FROM ${items} WHERE id <= 2`)).length
      expect(updatedRows).toBe(written + deleted)
    })
    await fc.assert(property, { seed, numRuns })
  },
)
