import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'

export interface PrivilegeContext extends SqlCallOptions {
  readonly database: SqlExecutor
  readonly schema: string
}

/** Finds out what the current database user lacks. Any user may ask, even before there is an outbox. */
export interface PrivilegeAdvisor {
  /** Says how to let this user migrate. Returns undefined if it finds nothing missing. */
  forMigration(context: PrivilegeContext, subject: 'outbox' | 'inbox'): Promise<string | undefined>
  /** Says how to give this user those of the roles, such as `outbox_relay`, that it lacks. */
  forRoles(context: PrivilegeContext, sharedRoles: readonly string[]): Promise<string | undefined>
  /** Says what an outbox that this user has migrated cannot do. */
  readLimitations(context: PrivilegeContext): Promise<readonly string[]>
}
