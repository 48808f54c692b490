import type { ServiceLogin } from '../../core/model/database-user.js'
import { SchemaError, SqlError } from '../../core/model/errors.js'
import type { MigrationContext } from '../schema/port.js'
import { integer, single, text } from '../shared/row.js'
import { formatRecordPrivilege, selectRecordRoutine } from './derived-grants.js'
import { quotedSchema } from './sql-name.js'
import { grantDatabaseAccess, createAccount, buildPasswordClause, run, setPassword } from './users.js'

export async function makeServiceLogin(context: MigrationContext, login: ServiceLogin): Promise<readonly string[]> {
  const { database, schema, deadline } = context
  const [role, name] = [`'${login.role}'`, `'${login.name}'@'%'`]
  const sql = `SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS me`
  if (text(single((await database.execute({ sql, repeatable: true }, { deadline })).rows), 'me') === login.role) {
    throw new SchemaError(`the role "${login.role}" is the master user: specify a separate role for the service`)
  }

  await setPassword(context, name, login)
  // Create the role as a locked account. MySQL can't prepare CREATE ROLE, so the Data API probably can't run it.
  // Password policies also apply to locked accounts, so reuse the password that was just accepted.
  await createAccount(context, role, `${buildPasswordClause(login)} PASSWORD EXPIRE ACCOUNT LOCK`)
  await run(context, `GRANT ${role} TO ${name}`, 'ROLE_ADMIN')
  await run(context, `SET DEFAULT ROLE ${role} TO ${name}`, 'CREATE USER')
  await grantDatabaseAccess(context, name)

  if (!login.hasInbox) {
    return []
  }

  const privileges = 'SELECT, INSERT, DELETE'
  await run(
    context,
    `GRANT ${privileges} ON ${quotedSchema(schema)}.inbox_events TO ${role}`,
    `${privileges}, GRANT OPTION`,
  )
  return grantRecording(context, role)
}

/** The outbox's migration can't do this if its user isn't allowed to read other accounts' privileges. */
async function grantRecording(context: MigrationContext, role: string): Promise<readonly string[]> {
  const { database, schema } = context
  // Look first because a statement that names a missing routine is retried until the deadline.
  const { rows } = await database.execute({ sql: selectRecordRoutine(schema), repeatable: true }, context)
  if (rows.length === 0) {
    return []
  }

  const sql = `GRANT ${formatRecordPrivilege(schema)} TO ${role}`
  try {
    await database.execute({ sql, repeatable: true }, context)
    return []
  } catch (error) {
    if (error instanceof SqlError && error.kind === 'permanent') {
      return [`${role} cannot record a consumer's failures. As the outbox's owner, run: ${sql}`]
    }
    throw error
  }
}

/**
 * Locks the user instead of dropping it if it's the definer of a view, routine, trigger or event, which would stop
 * working.
 */
export async function dropServiceLogin(
  context: MigrationContext,
  { name }: Pick<ServiceLogin, 'name'>,
): Promise<readonly string[]> {
  const { database, deadline } = context
  const counts = ['views', 'routines', 'triggers', 'events'].map(
    (table) => `(SELECT COUNT(*) FROM information_schema.${table} WHERE definer = '${name}@%')`,
  )
  const { rows } = await database.execute(
    { sql: `SELECT ${counts.join(' + ')} AS objects`, repeatable: true },
    { deadline },
  )

  const account = `USER IF EXISTS '${name}'@'%'`
  await run(
    context,
    integer(single(rows), 'objects') > 0 ? `ALTER ${account} ACCOUNT LOCK` : `DROP ${account}`,
    'CREATE USER',
  )
  return []
}
