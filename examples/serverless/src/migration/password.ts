import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto'
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'

const secrets = new SecretsManagerClient()

/** Returns the statement that gives a user the password in its secret. */
export async function setPasswordSql(secretArn: string): Promise<string> {
  const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId: secretArn }))
  const { username, password } = JSON.parse(SecretString) as { username: string; password: string }
  return `ALTER ROLE "${username.replaceAll('"', '""')}" PASSWORD '${scramVerifier(password)}'`
}

/** PostgreSQL may log a statement, so it gets the salted hash that it would store, and never the password (RFC 5803). */
function scramVerifier(password: string): string {
  const salt = randomBytes(16)
  const key = pbkdf2Sync(password, salt, 4096, 32, 'sha256')
  const storedKey = createHash('sha256').update(createHmac('sha256', key).update('Client Key').digest()).digest('base64')
  const serverKey = createHmac('sha256', key).update('Server Key').digest('base64')
  return `SCRAM-SHA-256$4096:${salt.toString('base64')}$${storedKey}:${serverKey}`
}
