import { GetSecretValueCommand, type SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import type { DatabaseUser, UserRole } from '../core/model/database-user.js'
import { OutboxError } from '../core/model/errors.js'
import { parseLogin, type Login, isPlainPassword } from './login.js'

/** Maps each function to the ARN of its database user's secret. */
export type UserSecrets = Readonly<Partial<Record<UserRole, string>>>

/** One version of a secret. Default: the current one. */
export interface SecretVersion {
  readonly VersionId?: string
  readonly VersionStage?: 'AWSCURRENT' | 'AWSPENDING' | 'AWSPREVIOUS'
}

/** Reads the credentials of each user. It throws the same errors as `readLogin`. */
export async function readUsers(client: SecretsManagerClient, secrets: UserSecrets): Promise<readonly DatabaseUser[]> {
  const wanted = Object.entries(secrets) as [UserRole, string][]
  return Promise.all(wanted.map(async ([role, arn]) => userOf(role, (await readLogin(client, role, arn)).login)))
}

export function userOf(role: UserRole, { username, password }: Login): DatabaseUser {
  return { role, name: username, password }
}

/**
 * Reads a user's secret.
 *
 * @throws OutboxError `SecretUnreadable` or `SecretInvalid`, which name the secret and never quote it
 */
export async function readLogin(
  client: SecretsManagerClient,
  role: UserRole,
  arn: string,
  version: SecretVersion = {},
): Promise<{ readonly login: Login; readonly versionId: string; readonly createdMs: number }> {
  const answer = await client.send(new GetSecretValueCommand({ SecretId: arn, ...version })).catch((cause: unknown) => {
    const { name, message } = cause as Error
    throw new OutboxError(
      'SecretUnreadable',
      `the secret of the ${role}'s database user cannot be read: ${arn}: ${name}: ${message}`,
      {
        cause,
      },
    )
  })
  const login = parseLogin(answer.SecretString ?? '')
  if (login === undefined || !isPlainPassword(login.password)) {
    const wanted = 'JSON with "username", and "password" of printable ASCII characters'
    throw new OutboxError('SecretInvalid', `the secret of the ${role}'s database user is not ${wanted}: ${arn}`)
  }
  return { login, versionId: answer.VersionId ?? '', createdMs: answer.CreatedDate?.getTime() ?? 0 }
}
