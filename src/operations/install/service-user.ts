// A service's privileges are granted to a role with a stable name. Each secret gets a separate database user with that
// role.
import { createHash } from 'node:crypto'
import { MAX_NAME_BYTES, type ServiceLogin } from '../../core/model/database-user.js'
import { resolveEngine } from '../../store/engine.js'
import { explainMigrationError } from '../../store/meta/privilege-advice.js'
import { applyDerivedGrants } from '../../store/migrate/derived-grants.js'
import { migrateInbox } from '../../store/migrate/migrator.js'
import type { MigrationContext } from '../../store/schema/port.js'

/** Derives a unique user name per secret so that a new secret never changes a deployed function's password. */
export function loginName(role: string, secretArn: string): string {
  const suffix = `_${createHash('sha256').update(secretArn).digest('hex').slice(0, 8)}`
  return role.slice(0, MAX_NAME_BYTES - suffix.length) + suffix
}

/**
 * Creates a service's role, database user and inbox as needed, without removing anything. Returns warnings about inbox
 * problems that couldn't be repaired and previous users that still own objects.
 *
 * @throws SchemaError if the migrating user is missing a privilege. The message includes the statement to grant it.
 */
export async function installServiceUser(
  context: MigrationContext,
  serviceUser: ServiceLogin,
): Promise<readonly string[]> {
  const { database } = context
  const inbox = serviceUser.hasInbox
    ? await migrateInbox(database, context).catch((error: unknown) => explainMigrationError(error, context, 'inbox'))
    : undefined
  const warnings = await (await resolveEngine(database, context)).migration.makeServiceLogin(context, serviceUser)
  if (inbox === undefined) {
    return warnings
  }

  // Do this after the role's grants have committed. A concurrent migration of the outbox then either sees them or has
  // already created record_failure.
  const grantWarnings = await applyDerivedGrants(context)
  const problems = (inbox.problems ?? []).map(({ problem, cure }) => `${problem} (${cure})`)
  return [...new Set([...problems, ...(inbox.warnings ?? []), ...warnings, ...grantWarnings])]
}

/** Drops a database user but keeps its role, the role's privileges and all data. Returns warnings. */
export async function dropServiceLogin(
  context: MigrationContext,
  serviceUser: Pick<ServiceLogin, 'role' | 'name'>,
): Promise<readonly string[]> {
  return (await resolveEngine(context.database, context)).migration.dropServiceLogin(context, serviceUser)
}
