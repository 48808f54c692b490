import { randomUUID } from 'node:crypto'
import { expect, it } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const schema = `printed_${randomUUID().slice(0, 8)}`
const api = await startMysqlDataApi([schema])

it('the SQL script from schemaSql installs a working outbox that needs no further migration', async () => {
  // Split the script as the `mysql` client does.
  const [, script = ''] = schemaSql({ schema, engine: 'mysql' }).split('DELIMITER //\n')
  for (const statement of (script.split('DELIMITER ;')[0] ?? '').split(/^\/\/$/m)) {
    if (statement.trim() !== '') {
      await api.query(statement)
    }
  }
  await api.query(`INSERT INTO ${schema}.events (event_type, payload) VALUES ('OrderPlaced', '{}')`)
  expect(await api.query(`SELECT destination FROM ${schema}.queue`)).toEqual([{ destination: '' }])

  const migrated = await migrate(api.databaseAs(), {
    schema,
    clock: systemClock,
    deadline: deadlineAfter(systemClock, 60_000),
  })
  expect(migrated.applied).toEqual([])
})
