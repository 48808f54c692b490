/** The roles that all outboxes of a cluster share. Each outbox has a role of its own for each of them. */
export const sharedRoleNames = [
  'outbox_writer',
  'outbox_relay',
  'outbox_cleanup',
  'outbox_monitor',
  'outbox_operator',
  'outbox_eraser',
] as const

/** An outbox works without this role, which its owner may be unable to add to an installation from before 0.4.0. */
export const optionalRole = 'outbox_eraser'

/** The name of an outbox's own role, such as `outbox_writer.shop.outbox`. */
export const ownRole = (sharedRole: string, scope: string): string => `${sharedRole}.${scope}`

/** Tells whether a name is that of a shared role, or of any outbox's own role. */
export const isRoleName = (name: string): boolean =>
  sharedRoleNames.some((shared) => name === shared || name.startsWith(ownRole(shared, '')))

/** One privilege of one role. A grant on a function holds for all of its overloads. */
export interface Grant {
  readonly role: string
  readonly privilege: string
  readonly kind: string
  /** The name of the object, or `*` for the schema. */
  readonly object: string
  readonly column?: string | undefined
  /** The object is a routine of an earlier release, so the grant applies only where that release has installed it. */
  readonly ifExists?: boolean
}

/** The privileges that the outbox's roles hold in the database. */
export interface Permissions {
  /** What the names of this outbox's own roles end with. */
  readonly scope: string
  /** False if the outbox's own roles are missing and the current user may not create them. */
  readonly hasOwnRoles: boolean
  /** The shared roles that are missing, if the current user may not create them. */
  readonly absentRoles?: readonly string[]
  /** The shared roles whose counterpart among the outbox's own is missing, if the current user may not create it. */
  readonly absentOwnRoles?: readonly string[]
  /** The names of the schema's routines, on an engine that has grants with `ifExists`. */
  readonly routines?: readonly string[]
  /** One `grantKey` for each privilege. It is null if the current user may not read the grant tables. */
  readonly held: ReadonlySet<string> | null
}

export const grantKey = ({ role, privilege, object, column }: Omit<Grant, 'kind'>): string =>
  `${privilege} on ${object}${column === undefined ? '' : `.${column}`} for ${role}`

export interface GrantChanges {
  readonly missing: readonly Grant[]
  /** Privileges of the shared roles on an outbox that has switched them off. */
  readonly surplus: readonly Grant[]
}

/** Compares the wanted grants with those that are held. If these are unknown, every change is assumed to be needed. */
export function compareGrants(wanted: readonly Grant[], permissions: Permissions, sharedRoles: boolean): GrantChanges {
  const { scope, hasOwnRoles, absentRoles = [], absentOwnRoles = [], routines = [], held } = permissions
  const grants = wanted.filter(({ ifExists = false, object }) => !ifExists || routines.includes(object))
  const grantable = hasOwnRoles ? grants.filter(({ role }) => role !== optionalRole || !absentOwnRoles.includes(role)) : []
  const own = grantable.map((grant) => ({ ...grant, role: ownRole(grant.role, scope) }))
  const shared = sharedRoles ? grants.filter(({ role }) => !absentRoles.includes(role)) : []
  return {
    missing: [...own, ...shared].filter((grant) => held?.has(grantKey(grant)) !== true),
    surplus: sharedRoles ? [] : grants.filter((grant) => held?.has(grantKey(grant)) !== false),
  }
}

/** Whether only the outbox's own role may write. This decides `meta.shared_roles` when that row was lost. */
export function looksTightened({ scope, held }: Permissions): boolean {
  const mayInsert = (role: string): boolean =>
    held?.has(grantKey({ role, privilege: 'INSERT', object: 'events', column: undefined })) === true
  return mayInsert(ownRole('outbox_writer', scope)) && !mayInsert('outbox_writer')
}
