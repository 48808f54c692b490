// A service's privileges belong to a role with a permanent name. Its password belongs to a login that lives as long as one secret.
import { createHash } from 'node:crypto'
import { MAX_NAME_BYTES, type ServiceLogin } from '../../core/model/database-user.js'
import { engineOf } from '../../store/engine.js'
import { explainRefusedMigration } from '../../store/meta/privilege-advice.js'
import { migrateInbox } from '../../store/migrate/migrator.js'
import type { MigrationContext } from '../../store/schema/port.js'

/** No two secrets share a login, so a new secret never changes the password of a function that is deployed. */
export function loginName(role: string, secretArn: string): string {
  const ending = `_${createHash('sha256').update(secretArn).digest('hex').slice(0, 8)}`
  return role.slice(0, MAX_NAME_BYTES - ending.length) + ending
}

/**
 * Creates whatever is missing of a service's role, its login and its inbox, and takes nothing away. Returns warnings: what it could
 * not repair in an existing inbox, and which earlier logins keep their objects.
 *
 * @throws SchemaError if the database's user lacks a privilege. The message has the statement that grants it.
 */
export async function installServiceUser(context: MigrationContext, login: ServiceLogin): Promise<readonly string[]> {
  const { database } = context
  const inbox = login.hasInbox
    ? await migrateInbox(database, context).catch((error: unknown) => explainRefusedMigration(error, context, 'inbox'))
    : undefined
  const warnings = await (await engineOf(database, context)).migration.makeServiceLogin(context, login)
  return [...(inbox?.problems ?? []).map(({ problem, cure }) => `${problem} (${cure})`), ...warnings]
}

/** Removes a login, and leaves its role, the role's privileges and every row. Returns warnings. */
export async function dropServiceLogin(
  context: MigrationContext,
  login: Pick<ServiceLogin, 'role' | 'name'>,
): Promise<readonly string[]> {
  return (await engineOf(context.database, context)).migration.dropServiceLogin(context, login)
}
