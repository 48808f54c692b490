import type { ServiceLogin } from '../../core/model/database-user.js'
import { SchemaError } from '../../core/model/errors.js'
import type { MigrationContext } from '../schema/port.js'
import { single, text } from '../shared/row.js'
import { quotedSchema } from './sql-name.js'
import { admitToDatabase, run, setPassword } from './users.js'

export async function makeServiceLogin(context: MigrationContext, login: ServiceLogin): Promise<void> {
  const { database, schema, deadline } = context
  const [role, name] = [`'${login.role}'`, `'${login.name}'@'%'`]
  const sql = `SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS me`
  if (text(single((await database.execute({ sql, repeatable: true }, { deadline })).rows), 'me') === login.role)
    throw new SchemaError(`the role "${login.role}" is the master user: give the service its own role`)

  await run(context, `CREATE ROLE IF NOT EXISTS ${role}`, 'CREATE USER')
  await setPassword(context, name, login)
  await run(context, `GRANT ${role} TO ${name}`, 'ROLE_ADMIN')
  await run(context, `SET DEFAULT ROLE ${role} TO ${name}`, 'CREATE USER')
  await admitToDatabase(context, name)
  if (!login.hasInbox) return
  const privileges = 'SELECT, INSERT, DELETE'
  await run(context, `GRANT ${privileges} ON ${quotedSchema(schema)}.inbox_events TO ${role}`, `${privileges}, GRANT OPTION`)
}

export function dropServiceLogin(context: MigrationContext, name: string): Promise<void> {
  return run(context, `DROP USER IF EXISTS '${name}'@'%'`, 'CREATE USER')
}
