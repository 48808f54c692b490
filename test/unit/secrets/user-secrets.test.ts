import {
  GetSecretValueCommand,
  type PutSecretValueCommand,
  type SecretsManagerClient,
} from '@aws-sdk/client-secrets-manager'
import { randomUUID } from 'node:crypto'
import { expect, it } from 'vitest'
import { SecretVersions } from '../../../src/local/secrets/version-stages.js'
import { fillEmptySecrets, readUsers } from '../../../src/secrets/user-secrets.js'

const secrets = { relay: 'relay', monitor: 'monitor' }
const buildUserName = (role: string) => Promise.resolve(`shop_${role}`)

/** Creates a fake Secrets Manager client with two empty secrets. */
function createEmptySecrets() {
  const versions = { relay: new SecretVersions(), monitor: new SecretVersions() }
  async function send(command: GetSecretValueCommand | PutSecretValueCommand): Promise<object> {
    await Promise.resolve()
    const secret = versions[command.input.SecretId as keyof typeof versions]
    if (command instanceof GetSecretValueCommand) {
      return { SecretString: secret.find({}).text }
    }
    return secret.put(command.input.ClientRequestToken ?? randomUUID(), command.input.SecretString!, ['AWSCURRENT'])
  }
  return { versions, client: { send } as unknown as SecretsManagerClient }
}

it('fillEmptySecrets stores a database user and password only in secrets that are empty', async () => {
  const { client, versions } = createEmptySecrets()

  versions.relay.put(randomUUID(), '{"username":"shop_relay_2","password":"rotated"}', ['AWSCURRENT'])
  await fillEmptySecrets(client, secrets, buildUserName)

  expect(await readUsers(client, secrets)).toEqual([
    { role: 'relay', name: 'shop_relay_2', password: 'rotated' },
    { role: 'monitor', name: 'shop_monitor', password: expect.stringMatching(/^.{40}$/) as string },
  ])
})

it('two concurrent migrations store only one password per secret', async () => {
  const { client, versions } = createEmptySecrets()

  await Promise.all([
    fillEmptySecrets(client, secrets, buildUserName),
    fillEmptySecrets(client, secrets, buildUserName),
  ])

  expect(Object.values(versions).map((secret) => Object.keys(secret.list()).length)).toEqual([1, 1])
})

it('fillEmptySecrets fails with SecretUnreadable instead of overwriting a secret that it cannot read', async () => {
  const sent: unknown[] = []
  const send = (command: unknown) => {
    sent.push(command)
    return Promise.reject(Object.assign(new Error('no'), { name: 'AccessDeniedException' }))
  }

  await expect(
    fillEmptySecrets({ send } as unknown as SecretsManagerClient, secrets, buildUserName),
  ).rejects.toMatchObject({
    code: 'SecretUnreadable',
    cause: { name: 'AccessDeniedException' },
  })
  expect(sent).toEqual([expect.any(GetSecretValueCommand)])
})
