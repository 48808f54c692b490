import { expect, test } from 'vitest'
import { getReplayableFacts } from '../../scripts/data-api/facts.js'
import { replay } from '../../scripts/data-api/replay.js'
import { startEngineDataApi } from '../support/database/engine-data-api.js'
import { engine } from '../support/database/engine.js'

const api = await startEngineDataApi()
const secrets = {
  secretWithoutJson: api.secretFor('plain', 'plain'),
  secretWithWrongLogin: api.secretFor('nobody'),
  secretWithOtherUser: api.secretFor('other'),
}
const target = { ...api, secrets, schema: engine === 'mysql' ? api.database : 'public' }
const facts = getReplayableFacts(engine)

// The first sentence describes the situation. Any others are notes that would make the title too long.
const cases = facts.map((fact) => [`${fact.situation.split(/\.(?: |$)/)[0]} (${fact.id})`, fact] as const)

test.each(cases.filter(([, fact]) => fact.localDifference === undefined))(
  'the local Data API responds like Aurora in this case: %s',
  async (_, fact) => {
    expect(await replay(fact, target)).toBeUndefined()
  },
)

test.each(cases.filter(([, fact]) => fact.localDifference !== undefined))(
  'the local Data API intentionally differs from Aurora in this case: %s',
  async (_, fact) => {
    expect(await replay(fact, target)).toBeDefined()
  },
)

test('the local Data API resets a session before reusing it', async () => {
  const database = api.databaseAs()
  const sql =
    engine === 'mysql'
      ? `SELECT CONNECTION_ID() AS id, CAST(COALESCE(@tenant, '') AS CHAR) AS tenant, @tenant := 'a' AS changed`
      : `SELECT pg_backend_pid() AS id, COALESCE(current_setting('app.tenant', true), '') AS tenant, set_config('app.tenant', 'a', false)`
  const sessions = new Set<unknown>()

  for (let call = 0; call < 20; call++) {
    const [row] = (await database.execute({ sql, repeatable: true })).rows
    expect(row?.['tenant']).toBe('')
    sessions.add(row?.['id'])
  }

  expect(sessions.size).toBeLessThan(20)
})
