import { SchemaError } from './errors.js'

/** Each of these functions has its own database user. */
export const userRoles = ['relay', 'cleanup', 'monitor', 'canary'] as const
/** A function that has its own database user. */
export type UserRole = (typeof userRoles)[number]

/** Holds the credentials of a function's database user. */
export interface DatabaseUser {
  readonly role: UserRole
  readonly name: string
  /** The password consists of printable ASCII characters. */
  readonly password: string
}

/** Describes the database user of a service's own functions, which `DataApiUser` creates. */
export interface ServiceUser {
  /** The role that holds the privileges. Its name needs no escaping. */
  readonly role: string
  readonly hasInbox: boolean
  /** PostgreSQL ends a statement, or a pause within a transaction, after this time. */
  readonly timeoutSeconds: number
}

export type ServiceLogin = ServiceUser & Pick<DatabaseUser, 'name' | 'password'>

/** Maps each function to the database role that its user is granted. */
export const databaseRoles: Readonly<Record<UserRole, string>> = {
  relay: 'outbox_relay',
  cleanup: 'outbox_cleanup',
  monitor: 'outbox_monitor',
  canary: 'outbox_writer',
}

/** Maximum length of a generated name. MySQL allows no longer user names. */
export const MAX_NAME_BYTES = 32

const ALTERNATE = '_2'

/**
 * Returns the other user of an alternating-users rotation, which gets the new password before the secret switches to it.
 *
 * @example
 * alternateName('orders_relay') // 'orders_relay_2'; and back
 */
export function alternateName(name: string): string {
  return name.endsWith(ALTERNATE) ? name.slice(0, -ALTERNATE.length) : name + ALTERNATE
}

/** Returns the name of a function's user before its first rotation. */
export function userName(installation: string, role: UserRole): string {
  return `${installation}_${role}`
}

/**
 * Returns a name for a function's user whose usual name is taken. It shortens the installation's name as far as it must.
 *
 * @example
 * distinctUserName('orders', 'relay', '3fa9c1') // 'orders_relay_3fa9c1'
 */
export function distinctUserName(installation: string, role: UserRole, suffix: string): string {
  const ending = `${userName('', role)}_${suffix}`
  return installation.slice(0, MAX_NAME_BYTES - alternateName(ending).length) + ending
}

/** Maximum length of an installation's name, so that the longest user name still fits. */
export const MAX_INSTALLATION_CHARACTERS =
  MAX_NAME_BYTES - Math.max(...userRoles.map((role) => alternateName(userName('', role)).length))

/** The database's password policy has refused a user's password. */
export class PasswordRefusedError extends SchemaError {
  static override readonly name: string = 'PasswordRefusedError'
}
