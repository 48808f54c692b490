import {
  PutSecretValueCommand,
  UpdateSecretVersionStageCommand,
  type SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { alternateName, type DatabaseUser, PasswordRefusedError, type UserRole } from '../core/model/database-user.js'
import { ConfigurationError, OutboxError } from '../core/model/errors.js'
import type { Clock } from '../platform/clock.js'
import { type Login, generatePassword } from './login.js'
import {
  readLogin,
  undefinedIfMissing,
  throwSecretUnwritable,
  toDatabaseUser,
  writeLogin,
  type SecretVersion,
  type UserSecrets,
} from './user-secrets.js'

const steps = ['createSecret', 'setSecret', 'testSecret', 'finishSecret'] as const

/** Secrets Manager invokes a rotation function with this event. */
export interface RotationStep {
  readonly Step: (typeof steps)[number]
  readonly SecretId: string
  readonly ClientRequestToken: string
}

/**
 * The minimum time between rotations. It allows four minutes for the Data API's cached secret to expire and six minutes
 * for the rotation steps after `createSecret`.
 */
const MIN_ROTATION_INTERVAL_MINUTES = 10

export interface Rotation {
  readonly client: SecretsManagerClient
  readonly clock: Pick<Clock, 'epochMs'>
  readonly secrets: UserSecrets
  readonly strategy: 'alternating-users' | 'single-user'
  /** Returns the next username. This is the proposed name unless that user's password must not be changed. */
  readonly nameOfNext: (proposed: Pick<DatabaseUser, 'role' | 'name'>) => Promise<string>
  /** Creates the user or sets its password. */
  readonly make: (user: DatabaseUser) => Promise<void>
  /** Throws unless the user can log in and has its permissions. */
  readonly check: (user: DatabaseUser) => Promise<void>
}

export function isRotationStep(event: unknown): event is RotationStep {
  const { Step, SecretId, ClientRequestToken } = (event ?? {}) as Partial<Record<keyof RotationStep, unknown>>
  return steps.some((step) => step === Step) && typeof SecretId === 'string' && typeof ClientRequestToken === 'string'
}

/**
 * Runs one step of a rotation. Every step is idempotent.
 *
 * With alternating users, the current user is untouched until the last step and keeps its password afterwards, so a
 * function can always log in, even if the rotation fails. A single user cannot open new connections between the second
 * step and the last.
 *
 * @throws ConfigurationError if the secret belongs to none of these users
 * @throws OutboxError if a secret cannot be read or changed, or with the code `RotatedTooSoon` within ten minutes of a
 * rotation
 */
export async function rotate(
  step: RotationStep,
  rotation: Rotation,
): Promise<{ readonly role: UserRole; readonly user: string }> {
  const { client } = rotation
  const { SecretId, ClientRequestToken } = step
  const role = getSecretRole(step, rotation.secrets)
  const pending = { VersionId: ClientRequestToken, VersionStage: 'AWSPENDING' } as const

  if (step.Step === 'createSecret') {
    const pendingSecret = await readLoginIfExists(client, role, SecretId, pending)
    return { role, user: (pendingSecret?.login ?? (await createPendingLogin(step, role, rotation))).username }
  }

  const { login } = await readLogin(client, role, SecretId, pending)
  if (step.Step === 'setSecret') {
    await rotation.make(toDatabaseUser(role, login))
  }
  if (step.Step === 'testSecret') {
    await rotation.check(toDatabaseUser(role, login))
  }

  if (step.Step === 'finishSecret') {
    const { versionId } = await readLogin(client, role, SecretId)
    if (versionId !== ClientRequestToken) {
      const move = { MoveToVersionId: ClientRequestToken, RemoveFromVersionId: versionId }
      const update = new UpdateSecretVersionStageCommand({ SecretId, VersionStage: 'AWSCURRENT', ...move })
      await client.send(update).catch((cause: unknown) => throwSecretUnwritable(role, SecretId, cause))
    }

    // Set the password again because a migration that ran after `setSecret` would have restored the old one.
    if (rotation.strategy === 'single-user') {
      await rotation.make(toDatabaseUser(role, login))
    }
  }
  return { role, user: login.username }
}

/** The user in a secret after `applySecrets`, and the reason for any change. */
export interface AppliedSecret extends Pick<DatabaseUser, 'role' | 'name'> {
  readonly change?: 'replaceTakenUser' | 'replaceRefusedPassword'
}

/**
 * Creates or updates the database user for each secret, using the name in `renamed` if there is one.
 *
 * Passwords rejected by the database's policy are replaced. CloudFormation generates them without special characters,
 * and changing that in the template would regenerate every existing secret.
 *
 * Each user is created before its secret is updated, so a working secret never refers to a nonexistent user.
 *
 * @throws PasswordRefusedError if the new password is also rejected. The secret is left unchanged.
 */
export async function applySecrets(
  { client, secrets, strategy, make }: Pick<Rotation, 'client' | 'secrets' | 'strategy' | 'make'>,
  renamed: ReadonlyMap<UserRole, string>,
): Promise<readonly AppliedSecret[]> {
  const appliedSecrets: AppliedSecret[] = []
  for (const [role, SecretId] of Object.entries(secrets) as [UserRole, string][]) {
    const { login: storedLogin } = await readLogin(client, role, SecretId)
    let login: Login = { ...storedLogin, username: renamed.get(role) ?? storedLogin.username }
    let change: AppliedSecret['change'] = login.username === storedLogin.username ? undefined : 'replaceTakenUser'

    try {
      await make(toDatabaseUser(role, login))
    } catch (error) {
      if (!(error instanceof PasswordRefusedError)) {
        throw error
      }
      login = generateNextLogin(login, strategy)
      change = 'replaceRefusedPassword'
      await make(toDatabaseUser(role, login))
    }

    if (change !== undefined) {
      await writeLogin(client, role, SecretId, login)
    }
    appliedSecrets.push({ role, name: login.username, ...(change && { change }) })
  }
  return appliedSecrets
}

function generateNextLogin({ username }: Login, strategy: Rotation['strategy']): Login {
  return {
    username: strategy === 'alternating-users' ? alternateName(username) : username,
    password: generatePassword(),
  }
}

/** Stores the next user with a new password as the secret's pending version. */
async function createPendingLogin(
  { SecretId, ClientRequestToken }: RotationStep,
  role: UserRole,
  { client, clock, strategy, nameOfNext }: Rotation,
): Promise<Login> {
  const current = await readLogin(client, role, SecretId)
  const isAlternating = strategy === 'alternating-users'
  const proposed = generateNextLogin(current.login, strategy)
  const next = { ...proposed, username: await nameOfNext({ role, name: proposed.username }) }

  const minutesLeft = Math.ceil(MIN_ROTATION_INTERVAL_MINUTES - (clock.epochMs() - current.createdMs) / 60_000)
  if (isAlternating && minutesLeft > 0) {
    const previous = await readLoginIfExists(client, role, SecretId, { VersionStage: 'AWSPREVIOUS' })
    if (previous?.login.username === next.username) {
      throw new OutboxError(
        'RotatedTooSoon',
        `the password for the ${role}'s database user was rotated less than ${MIN_ROTATION_INTERVAL_MINUTES} minutes ago, and the Data API may still ` +
          `use the previous one: rotate ${SecretId} again in ${minutesLeft} min, or wait for Secrets Manager to retry automatically`,
      )
    }
  }

  const SecretString = JSON.stringify(next)
  const put = new PutSecretValueCommand({ SecretId, ClientRequestToken, SecretString, VersionStages: ['AWSPENDING'] })
  await client.send(put).catch((cause: unknown) => throwSecretUnwritable(role, SecretId, cause))
  return next
}

/** Returns undefined if the secret has no such version. */
function readLoginIfExists(client: SecretsManagerClient, role: UserRole, arn: string, version: SecretVersion) {
  return readLogin(client, role, arn, version).catch(undefinedIfMissing)
}

function getSecretRole({ SecretId }: RotationStep, secrets: UserSecrets): UserRole {
  const entry = (Object.entries(secrets) as [UserRole, string][]).find(([, arn]) => arn === SecretId)
  if (entry !== undefined) {
    return entry[0]
  }

  const allowedArns = Object.values(secrets).join(', ')
  throw new ConfigurationError(
    'SecretId',
    `SecretId is "${SecretId}", which is not one of this outbox's database user secrets; allowed: ${allowedArns || 'none'}`,
  )
}
