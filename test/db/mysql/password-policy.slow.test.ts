import { GetSecretValueCommand, PutSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { userRoles, type UserRole } from '../../../src/core/model/database-user.js'
import { openDatabase } from '../../../src/db/open-database.js'
import type { DatabaseHandle } from '../../../src/db/shared/handle.js'
import { type LocalStack, startLocalStack } from '../../../src/local/stack.js'
import { loginSecretArn } from '../../../src/local/setup/database.js'
import type { Login } from '../../../src/secrets/login.js'
import { sdkOptions } from '../../support/local-stack/local-services.js'

/** CloudFormation generates passwords of this form. */
const generatedPassword = 'aB3'.repeat(13) + 'x'

// The policy applies to a whole server, so these tests have their own.
let stack: LocalStack
let secrets: SecretsManagerClient
let database: DatabaseHandle

const execute = (sql: string): Promise<unknown> => database.execute({ sql, repeatable: false })
const migrate = async (): Promise<string | undefined> => (await stack.invoke('migrate')).error?.message

async function readCredentials(role: UserRole): Promise<Login> {
  const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId: loginSecretArn(role) }))
  return JSON.parse(SecretString) as Login
}

async function resetCredentials(role: UserRole): Promise<Login> {
  const login = { username: `local_${role}`, password: generatedPassword }
  await secrets.send(new PutSecretValueCommand({ SecretId: loginSecretArn(role), SecretString: JSON.stringify(login) }))
  return login
}

async function expectLogin({ username, password }: Login): Promise<void> {
  const url = Object.assign(new URL(stack.description.databaseUrl), { username, password, pathname: '' }).href
  const session = openDatabase({ kind: 'direct', url })
  const { rows } = await session
    .execute({ sql: 'SELECT CURRENT_USER() AS me', repeatable: true })
    .finally(() => session.close())

  expect(rows).toEqual([{ me: `${username}@%` }])
}

beforeAll(async () => {
  stack = await startLocalStack({ port: 0, relays: 0, engine: 'mysql', periods: { monitor: 3600 } })
  secrets = new SecretsManagerClient(sdkOptions(stack.description.endpoint))
  database = openDatabase({ kind: 'direct', url: stack.description.databaseUrl })
}, 600_000)

afterAll(async () => {
  secrets.destroy()
  await database.close()
  await stack.stop()
})

it('repeated migrations succeed without changing the secret if the server forbids password reuse', async () => {
  await execute('SET GLOBAL password_history = 5, GLOBAL password_reuse_interval = 365')
  const login = await resetCredentials('relay')
  await execute('DROP USER local_cleanup')

  // An earlier release left its users with the server's limits.
  await execute('ALTER USER local_relay PASSWORD HISTORY DEFAULT PASSWORD REUSE INTERVAL DEFAULT')
  await execute(`ALTER USER local_relay IDENTIFIED BY '${generatedPassword}'`)

  expect([await migrate(), await migrate()]).toEqual([undefined, undefined])
  expect(await readCredentials('relay')).toEqual(login)
  await expectLogin(login)
})

it('a migration replaces only noncompliant passwords and keeps the previous credentials valid', async () => {
  const previous = await resetCredentials('relay')
  await migrate()
  await resetCredentials('monitor')
  await execute('DROP USER local_monitor')
  const accepted = await readCredentials('cleanup')
  await execute(`INSTALL COMPONENT 'file://component_validate_password'`)

  await execute('SET GLOBAL validate_password.length = 50')
  expect(await migrate()).toMatch(/password for database user "local_relay_2" does not satisfy the server's policy/)
  expect(await readCredentials('relay')).toEqual(previous)

  await execute('SET GLOBAL validate_password.length = 8')
  expect(await migrate()).toBeUndefined()
  for (const role of userRoles) {
    await expectLogin(await readCredentials(role))
  }
  await expectLogin(previous)
  expect(await readCredentials('cleanup')).toEqual(accepted)
})

it("a DataApiUser's role is created as a locked account despite the password policy", async () => {
  await execute(`INSTALL COMPONENT 'file://component_validate_password'`).catch(
    () => 'The previous test has installed it.',
  )
  await expect(execute('CREATE USER without_password ACCOUNT LOCK')).rejects.toThrow('policy')

  const { SecretString = '' } = await secrets.send(
    new GetSecretValueCommand({ SecretId: await stack.createUser({ role: 'shop_stock' }) }),
  )

  const login = JSON.parse(SecretString) as Login
  await expectLogin(login)
  await expect(expectLogin({ ...login, username: 'shop_stock' })).rejects.toThrow('locked')
})
