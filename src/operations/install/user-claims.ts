// Database users belong to the whole server, and a password that one deployment sets locks out every other that has the same user.
import { randomBytes } from 'node:crypto'
import { distinctUserName, type DatabaseUser, type UserRole } from '../../core/model/database-user.js'
import { SchemaError } from '../../core/model/errors.js'
import { type InstallationClaim, wasServedBy } from '../../store/migrate/installation.js'
import { findOwners } from '../../store/migrate/users.js'
import type { MigrationContext, UserOwners } from '../../store/schema/port.js'

type NamedUser = Pick<DatabaseUser, 'role' | 'name'>

export type NamedClaim = InstallationClaim & { readonly installation: string }

export interface UserClaim extends InstallationClaim {
  /** The users' secrets are known to be those that last set their passwords, as in an update of a stack. */
  readonly hasOwnSecrets?: boolean | undefined
}

/**
 * Checks that a migration may set the passwords of these users, and returns a warning for each that another outbox has too.
 *
 * @throws SchemaError if a user belongs to another outbox alone, and nothing shows that this installation has moved from there.
 */
export async function checkUserClaims(
  context: MigrationContext,
  claim: UserClaim,
  users: readonly NamedUser[],
): Promise<readonly string[]> {
  const warnings: string[] = []
  for (const { role, name } of users) {
    const owners = await findOwners(context, name)
    if (owners.others.length === 0) continue
    const isRestored = claim.installation !== undefined && (await wasServedBy(context, claim.installation))
    if (claim.hasOwnSecrets !== true && !isRestored) refuseForeignUser(claim, name, owners)
    warnings.push(
      `database user "${name}" also belongs to ${describeOthers(owners)}. If another deployment serves that outbox, ` +
        `each can lock the other out. Rotate the ${role}'s secret, which gives it a user of its own. ` +
        'If you have left that outbox, drop it instead',
    )
  }
  return warnings
}

/**
 * Chooses the user of a secret that was just generated. Functions that are still deployed may log in as the user that it names,
 * with the password of an earlier secret, so it gets another one if that user exists.
 *
 * @throws SchemaError if the user belongs to another outbox.
 */
export async function nameOfNewUser(context: MigrationContext, claim: NamedClaim, { role, name }: NamedUser): Promise<string> {
  const owners = await findOwners(context, name)
  if (owners.others.length > 0) refuseForeignUser(claim, name, owners)
  return owners.isTaken ? unusedName(claim.installation, role) : name
}

/** Chooses the user of a rotation, which leaves a user alone that another outbox has too. */
export async function nameOfNextUser(
  context: MigrationContext,
  installation: string,
  { role, name }: NamedUser,
): Promise<string> {
  return (await findOwners(context, name)).others.length > 0 ? unusedName(installation, role) : name
}

function unusedName(installation: string, role: UserRole): string {
  return distinctUserName(installation, role, randomBytes(3).toString('hex'))
}

/** Returns if this outbox has the user already, or if the installation names itself in `takeOverFrom`. */
function refuseForeignUser({ installation, takeOverFrom }: InstallationClaim, name: string, owners: UserOwners): void {
  if (owners.isOwn || (installation !== undefined && takeOverFrom === installation)) return
  const current = installation === undefined ? 'the present name' : `"${installation}"`
  throw new SchemaError(
    `database user "${name}" belongs to ${describeOthers(owners)}, whose functions would be locked out. ` +
      'Users, metrics and alarms are named after the installation, so set installation to a name that no other stage has. ' +
      `That name is also the default source of messages: set source to ${current} if consumers expect it. ` +
      `If this is the same installation, and it has left that outbox for good, set takeOverFrom (--take-over-from) to ${current}`,
  )
}

function describeOthers({ others }: UserOwners): string {
  return `the outbox ${others.map((scope) => `"${scope}"`).join(' and ')} of this server`
}
