import { expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { generatePassword } from '../../../src/secrets/login.js'
import { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import { configure } from '../../../src/store/routing/configure.js'
import { checkUser, makeUsers } from '../../../src/store/migrate/users.js'
import { startTestDataApi, type RecordedRequest } from '../../support/database/data-api.js'

const api = await startTestDataApi()

/** Removes strings, quoted names and dollar-quoted bodies. */
const stripQuotedText = (sql: string) => sql.replaceAll(/(\$\w*\$)[^]*?\1|'[^']*'|"[^"]*"/g, '')

/** Returns the names that Aurora would treat as parameters, even inside dollar quotes, but that have no value. */
function findStrayParameters({ sql = '', body }: RecordedRequest): string[] {
  const parameters = (body['parameters'] ?? []) as readonly { readonly name: string }[]
  const code = sql.replaceAll(/--.*|\/\*[^]*?\*\/|'[^']*'|"[^"]*"/g, '')
  const names = code.match(/(?<=(?<!:):)\w+/g) ?? []
  return names.filter((name) => !parameters.some((parameter) => parameter.name === name))
}

/** The Data API rejects multiple statements in one call, but how it detects them is undocumented. */
test('deployment statements have no comments, semicolons or colons that the Data API could misread', async () => {
  const database = api.databaseAs()
  const context = { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) }
  const user = { role: 'relay', name: `${api.database}_relay`, password: generatePassword() } as const

  try {
    await migrate(database, { ...context, installation: 'orders' })
    await migrateInbox(database, context)
    await makeUsers(context, [user])
    await makeUsers(context, [user])
    await checkUser(context, user)
    await configure(database, 'outbox', { destinations: ['queue'], routes: [{ eventType: '*', to: 'queue' }] })
  } finally {
    await api.db.query(`DROP OWNED BY "${user.name}"`)
    await api.db.query(`DROP ROLE "${user.name}"`)
  }
  const statements = api.requests.flatMap(({ sql }) => sql ?? [])

  expect(statements.length).toBeGreaterThan(100)
  expect(statements.filter((sql) => /--|\/\*|;/.test(stripQuotedText(sql)))).toEqual([])
  expect(api.requests.flatMap(findStrayParameters)).toEqual([])
})
