import { randomUUID } from 'node:crypto'
import { afterAll, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { explainMigrationError } from '../../../src/store/meta/privilege-advice.js'
import { migrateInbox } from '../../../src/store/migrate/migrator.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const schema = `closed_${randomUUID().slice(0, 8)}`
const user = `stranger_${randomUUID().slice(0, 8)}`
const api = await startMysqlDataApi([schema])
await api.query(`CREATE USER ${user} IDENTIFIED BY 'any'`)
await api.query(`GRANT SELECT ON ${api.database}.* TO ${user}`)
afterAll(() => api.query(`DROP USER ${user}`))

test("the error for a migration user who can't create the schema suggests a GRANT instead of general advice", async () => {
  const context = {
    database: api.databaseAs(user),
    schema,
    clock: systemClock,
    deadline: deadlineAfter(systemClock, 30_000),
  }

  const error = await migrateInbox(context.database, context).catch((failure: unknown) => failure)
  const generalMessage = (error as Error).message
  await explainMigrationError(error, context, 'inbox').catch(() => undefined)

  const summary =
    `inbox.sql: could not be applied to schema "${schema}": ` +
    `DatabaseErrorException 42000: Access denied for user '${user}'@'%' to database '${schema}'`
  expect(generalMessage).toBe(
    `${summary}; migrate as an administrator, or grant this user ALL ON \`${schema}\`.* WITH GRANT OPTION and CREATE ROLE, PROCESS ON *.*`,
  )
  expect((error as Error).message).toBe(
    `${summary}; migrate as an administrator, or ask one to run: GRANT ALL ON \`${schema}\`.* TO \`${user}\`@\`%\``,
  )
})
