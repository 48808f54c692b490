import { alternateName, type DatabaseUser } from '../../core/model/database-user.js'
import { engineOf } from '../engine.js'
import { ownRole } from '../schema/grants.js'
import type { MigrationContext, UserOwners } from '../schema/port.js'

/**
 * Makes the functions' database users, or gives those that are there their password. Each has its rights by its role, and may connect to this
 * database.
 *
 * Throws `SchemaError`: the database's own user lacks a right (the message says which statement gives it), or a name is no
 * good. Throws `SqlError` if the database cannot be reached at all.
 *
 * @example
 * await makeUsers({ database, schema: 'outbox', clock, deadline }, [{ role: 'relay', name: 'orders_relay', password }])
 */
export async function makeUsers(context: MigrationContext, users: readonly DatabaseUser[]): Promise<void> {
  if (users.length > 0) await (await engineOf(context.database, context)).migration.makeUsers(context, users)
}

/** Reads from a user's roles which outboxes it belongs to. */
export async function findOwners(context: MigrationContext, name: string): Promise<UserOwners> {
  const { migration } = await engineOf(context.database, context)
  const memberships = await migration.readMemberships(context, name, alternateName(name))
  return {
    isTaken: memberships.length > 0,
    isOwn: memberships.some(({ outbox }) => outbox === 'this'),
    others: [...new Set(memberships.filter(({ outbox }) => outbox === 'other').map(({ scope }) => scope))].sort(),
  }
}

/** Throws `SchemaError` unless the user is there, may log in, and has the rights of its role. */
export async function checkUser(context: MigrationContext, user: DatabaseUser): Promise<void> {
  await (await engineOf(context.database, context)).migration.checkUser(context, user)
}

/** The roles to grant to services and to people. */
export interface RoleNames {
  readonly writer: string
  readonly operator: string
  /** This is present only if the roles do not exist, because the user may not create them. */
  readonly absent?: true
}

/** Returns the outbox's own roles, or the shared ones if it has none. */
export async function readRoleNames(context: MigrationContext): Promise<RoleNames> {
  const {
    scope,
    hasOwnRoles,
    absentRoles = [],
  } = await (await engineOf(context.database, context)).migration.readPermissions(context)
  const name = (shared: string): string => (hasOwnRoles ? ownRole(shared, scope) : shared)
  return {
    writer: name('outbox_writer'),
    operator: name('outbox_operator'),
    ...(!hasOwnRoles && absentRoles.includes('outbox_writer') && { absent: true }),
  }
}
