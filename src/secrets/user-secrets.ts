import {
  GetSecretValueCommand,
  type GetSecretValueResponse,
  PutSecretValueCommand,
  type SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { type DatabaseUser, userName, type UserRole } from '../core/model/database-user.js'
import { OutboxError } from '../core/model/errors.js'
import { parseLogin, type Login, isPlainPassword, generatePassword } from './login.js'

/** Maps each function to the ARN of its database user's secret. */
export type UserSecrets = Readonly<Partial<Record<UserRole, string>>>

/** One version of a secret. Default: the current one. */
export interface SecretVersion {
  readonly VersionId?: string
  readonly VersionStage?: 'AWSCURRENT' | 'AWSPENDING' | 'AWSPREVIOUS'
}

const EMPTY_VALUE = 'the secret is empty'

/** The errors that Secrets Manager returns for a stale read, or for a write that was based on one. */
const staleErrors: ReadonlySet<string> = new Set([
  // A new secret, version or label isn't visible yet.
  'ResourceNotFoundException',
  // A repeated `createSecret` step didn't see the version that it had already written.
  'ResourceExistsException',
  // `finishSecret` tried to remove the label from a version that is no longer current.
  'InvalidParameterException',
])

/** Reads the credentials of each user. It throws the same errors as `readLogin`. */
export async function readUsers(client: SecretsManagerClient, secrets: UserSecrets): Promise<readonly DatabaseUser[]> {
  const entries = Object.entries(secrets) as [UserRole, string][]
  return Promise.all(
    entries.map(async ([role, arn]) => toDatabaseUser(role, (await readLogin(client, role, arn)).login)),
  )
}

/**
 * Secret versions are immutable, so a fixed ID ensures that only one of two concurrent migrations stores its password.
 */
const FIRST_VERSION_ID = '00000000-0000-4000-8000-000000000001'

/**
 * Stores a user name and a new password in each secret that has no value yet. Terraform and `DataApiUser` create theirs
 * empty.
 *
 * @throws OutboxError `SecretUnreadable` or `SecretUnwritable`
 */
export async function fillEmptySecrets<Role extends string>(
  client: SecretsManagerClient,
  secrets: Readonly<Partial<Record<Role, string>>>,
  getUsername: (role: Role) => Promise<string>,
): Promise<void> {
  for (const [role, SecretId] of Object.entries(secrets) as [Role, string][]) {
    const current = await readVersion(client, role, SecretId, {}).catch(undefinedIfMissing)
    if ((current?.SecretString ?? '') !== '') {
      continue
    }

    const SecretString = JSON.stringify({ username: await getUsername(role), password: generatePassword() })
    const put = new PutSecretValueCommand({ SecretId, SecretString, ClientRequestToken: FIRST_VERSION_ID })
    await client.send(put).catch((cause: unknown) => {
      if ((cause as Error).name !== 'ResourceExistsException') {
        throwSecretUnwritable(role, SecretId, cause)
      }
    })
  }
}

/**
 * Restores the previous credentials in each secret that CloudFormation regenerated after the installation was renamed.
 * Skips secrets that don't contain the user for `newName`.
 *
 * @throws OutboxError `SecretUnreadable` or `SecretUnwritable`
 */
export async function restorePreviousLogins(
  client: SecretsManagerClient,
  secrets: UserSecrets,
  newName: string,
): Promise<void> {
  for (const [role, SecretId] of Object.entries(secrets) as [UserRole, string][]) {
    if ((await readLogin(client, role, SecretId)).login.username !== userName(newName, role)) {
      continue
    }

    const previous = await readLogin(client, role, SecretId, { VersionStage: 'AWSPREVIOUS' }).catch(undefinedIfMissing)
    if (previous !== undefined) {
      await writeLogin(client, role, SecretId, previous.login)
    }
  }
}

/** @throws OutboxError `SecretUnwritable` */
export async function writeLogin(
  client: SecretsManagerClient,
  role: UserRole,
  SecretId: string,
  login: Login,
): Promise<void> {
  const put = new PutSecretValueCommand({ SecretId, SecretString: JSON.stringify(login) })
  await client.send(put).catch((cause: unknown) => throwSecretUnwritable(role, SecretId, cause))
}

export function toDatabaseUser(role: UserRole, { username, password }: Login): DatabaseUser {
  return { role, name: username, password }
}

/**
 * Reads a user's secret.
 *
 * @throws OutboxError `SecretUnreadable` or `SecretInvalid`, which name the secret and never quote it
 */
export async function readLogin(
  client: SecretsManagerClient,
  role: string,
  arn: string,
  version: SecretVersion = {},
): Promise<{ readonly login: Login; readonly versionId: string; readonly createdMs: number }> {
  const response = await readVersion(client, role, arn, version)
  const login = parseLogin(response.SecretString ?? '')
  if (login === undefined || !isPlainPassword(login.password)) {
    const expectedFormat = 'JSON with a "username" and a printable ASCII "password"'
    throw new OutboxError(
      'SecretInvalid',
      `the secret for the ${role}'s database user must contain ${expectedFormat}: ${arn}`,
      response.SecretString === '' ? { cause: new Error(EMPTY_VALUE) } : {},
    )
  }
  return { login, versionId: response.VersionId ?? '', createdMs: response.CreatedDate?.getTime() ?? 0 }
}

function readVersion(
  client: SecretsManagerClient,
  role: string,
  arn: string,
  version: SecretVersion,
): Promise<GetSecretValueResponse> {
  return client.send(new GetSecretValueCommand({ SecretId: arn, ...version })).catch((cause: unknown) => {
    const { name, message } = cause as Error
    throw new OutboxError(
      'SecretUnreadable',
      `the secret for the ${role}'s database user cannot be read: ${arn}: ${name}: ${message}`,
      {
        cause,
      },
    )
  })
}

/** Returns undefined if the secret version doesn't exist. Rethrows other errors. */
export function undefinedIfMissing(error: unknown): undefined {
  if (error instanceof OutboxError && (error.cause as Error | undefined)?.name === 'ResourceNotFoundException') {
    return undefined
  }
  throw error
}

/** Returns whether a failure to read or change a user's secret might be due to eventual consistency. */
export function mightBeStaleSecret(error: unknown): boolean {
  if (!(error instanceof OutboxError) || !error.code.startsWith('Secret') || !(error.cause instanceof Error)) {
    return false
  }
  return staleErrors.has(error.cause.name) || error.cause.message === EMPTY_VALUE
}

/** @throws OutboxError `SecretUnwritable`, always. */
export function throwSecretUnwritable(role: string, arn: string, cause: unknown): never {
  const { name, message } = cause as Error
  throw new OutboxError(
    'SecretUnwritable',
    `the secret for the ${role}'s database user cannot be changed: ${arn}: ${name}: ${message}`,
    { cause },
  )
}
