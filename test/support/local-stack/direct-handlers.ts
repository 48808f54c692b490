import { randomUUID } from 'node:crypto'
import { GetSecretValueCommand, PutSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { splitSettings } from '../../../src/config/stored-settings.js'
import { userRoles } from '../../../src/core/model/database-user.js'
import { keepActiveEvent } from '../../../src/core/model/invocation.js'
import { openDatabase } from '../../../src/db/open-database.js'
import type { DatabaseHandle } from '../../../src/db/shared/handle.js'
import { buildLambdaEnvironment } from '../../../src/local/lambda/environment.js'
import { LocalFunction } from '../../../src/local/lambda/local-function.js'
import { resolveBuiltFile, resolveHandlerBundle } from '../../../src/local/lambda/package-root.js'
import { type HandlerName, type LocalStack, startLocalStack } from '../../../src/local/stack.js'
import { loginSecretArn, USER_SECRETS } from '../../../src/local/setup/database.js'
import type { Login } from '../../../src/secrets/login.js'
import { deploymentRequest, startCloudFormationEndpoint } from '../deployment/cloudformation-endpoint.js'
import { startDenyingSecrets } from './denying-secrets.js'
import { sdkOptions } from './local-services.js'
import { outboxClients, type OutboxClients } from './outbox-clients.js'

const sessionsSql = {
  postgres: "SELECT usename FROM pg_stat_activity WHERE usename LIKE 'local%'",
  mysql: "SELECT user FROM information_schema.processlist WHERE user LIKE 'local%'",
}

/** Tests the bundled handlers over a direct connection. They get no cluster ARN, so they cannot use the Data API. */
export function testDirectHandlers(engine: 'postgres' | 'mysql'): void {
  let stack: LocalStack
  let clients: OutboxClients
  let secrets: SecretsManagerClient
  let database: DatabaseHandle
  let migrate: LocalFunction
  let relay: LocalFunction
  const functions: LocalFunction[] = []
  const lines: string[] = []

  const query = async (sql: string): Promise<unknown> => (await database.execute({ sql, repeatable: false })).rows

  function start(handler: HandlerName, overrides: Readonly<Record<string, string>> = {}): LocalFunction {
    const { endpoint, databaseUrl, queues } = stack.description
    const { host, pathname } = new URL(databaseUrl)
    const environment = {
      ...buildLambdaEnvironment(handler, endpoint),
      OUTBOX_DATABASE_URL: `${engine}://${host}${pathname}`,
      OUTBOX_SECRET_ARN: loginSecretArn(handler === 'migrate' ? 'owner' : handler),
      OUTBOX_INSTALLATION: 'local',
      OUTBOX_SCHEMA: 'direct',
      OUTBOX_PROFILE: 'drain',
      OUTBOX_REQUEST_TIMEOUT_MS: '30000',
      OUTBOX_LEASE_SECONDS: '120',
      OUTBOX_DESTINATIONS: JSON.stringify({ queue: { type: 'sqs', queueUrl: queues['queue'] } }),
      OUTBOX_CANARY_DESTINATIONS: '["queue"]',
      OUTBOX_USER_SECRETS: JSON.stringify(USER_SECRETS),
      ...overrides,
    }

    const paths = { hostPath: resolveBuiltFile('local', 'lambda-host.mjs'), modulePath: resolveHandlerBundle(handler) }
    const started = new LocalFunction({ name: handler, ...paths, timeoutSeconds: 300, environment }, (line) =>
      lines.push(line),
    )
    functions.push(started)
    return started
  }

  async function run(handler: LocalFunction, event?: unknown): Promise<unknown> {
    const { error, result } = await handler.invoke(event)
    expect(error).toBeNull()
    return result
  }

  async function deliverOne(handler: LocalFunction): Promise<unknown> {
    await query(`INSERT INTO direct.events (event_type, payload) VALUES ('OrderPlaced', '{}')`)
    await run(handler)
    return JSON.parse((await clients.take('queue', 1)).join())
  }

  async function readRelayCredentials(): Promise<Login> {
    const { SecretString = '' } = await secrets.send(new GetSecretValueCommand({ SecretId: loginSecretArn('relay') }))
    return JSON.parse(SecretString) as Login
  }

  async function rotateRelay(handler: LocalFunction): Promise<void> {
    const request = { SecretId: loginSecretArn('relay'), ClientRequestToken: randomUUID() }
    for (const Step of ['createSecret', 'setSecret', 'testSecret', 'finishSecret']) {
      await run(handler, { ...request, Step })
    }
  }

  beforeAll(async () => {
    stack = await startLocalStack({ port: 0, relays: 0, engine, periods: { monitor: 3600 } })
    clients = outboxClients(stack.description)
    secrets = new SecretsManagerClient(sdkOptions(stack.description.endpoint))
    database = openDatabase({ kind: 'direct', url: stack.description.databaseUrl })

    for (const role of userRoles) {
      await query(`DROP USER local_${role}`)
    }
    migrate = start('migrate')
    relay = start('relay')
    // The stack's own outbox has the same installation name.
    await run(start('migrate', { OUTBOX_TAKE_OVER_FROM: 'local' }))
  }, 600_000)

  afterAll(async () => {
    await Promise.all(functions.map((localFunction) => localFunction.stop()))
    clients.destroy()
    secrets.destroy()
    await database.close()
    await stack.stop()
  })

  it('each handler runs as the database user that the migration created, leaving no session open', async () => {
    await run(start('canary'))
    expect(await run(start('monitor'))).toContainEqual(expect.objectContaining({ destination: 'queue', due: 1 }))

    await run(relay)
    expect(await clients.take('queue', 1)).toEqual([expect.stringMatching(/canary/i)])

    expect(await run(start('cleanup'))).toMatchObject({ deleted: 0, behind: false })
    await expect.poll(() => query(sessionsSql[engine]), { timeout: 60_000 }).toEqual([])
  })

  it('the relay and migrate handlers do nothing when invoked only to keep the function active', async () => {
    for (const handler of ['relay', 'migrate'] as const) {
      expect(await run(start(handler, { OUTBOX_SECRET_ARN: 'unusable' }), keepActiveEvent)).toBeNull()
    }
  })

  it('the migrate handler restores the routes when CloudFormation rolls back a successful migration', async () => {
    const cloudFormation = await startCloudFormationEndpoint()
    onTestFinished(() => cloudFormation.stop())
    const Settings = {
      OUTBOX_DESTINATIONS: JSON.stringify({ added: { type: 'sqs', queueUrl: stack.description.queues['queue'] } }),
    }
    const request = (RequestType: string): unknown =>
      deploymentRequest(cloudFormation.url, {
        RequestType,
        PhysicalResourceId: 'any',
        ResourceProperties: { Settings },
      })
    const routes = 'SELECT destination FROM direct.routes'

    await run(start('migrate', Settings), request('Update'))
    expect(await query(routes)).toEqual([{ destination: 'added' }])

    await run(migrate, request('Delete'))
    expect(cloudFormation.received).toMatchObject([
      { answer: { Status: 'SUCCESS' } },
      { answer: { Status: 'SUCCESS' } },
    ])
    expect(await query(routes)).toEqual([{ destination: 'queue' }])
    expect(await deliverOne(relay)).toMatchObject({ type: 'OrderPlaced' })
  })

  it('the migrate handler waits for IAM permissions to propagate when Terraform invokes it', async () => {
    const propagating = await startDenyingSecrets(stack.description.endpoint, [
      loginSecretArn('owner'),
      loginSecretArn('relay'),
    ])
    onTestFinished(() => propagating.stop())
    const invoked = start('migrate', { AWS_ENDPOINT_URL_SECRETS_MANAGER: propagating.endpoint })

    expect(await run(invoked, { terraform: { destinations: {} } })).toMatchObject({ installation: 'local' })
    expect(propagating.stillDenied()).toEqual([])
  })

  it('a warm relay keeps delivering after a single-user password rotation', async () => {
    await run(relay)
    const before = await readRelayCredentials()
    const rotator = start('migrate', { OUTBOX_ROTATION_STRATEGY: 'single-user' })

    // Only alternating users must wait between two rotations.
    await rotateRelay(rotator)
    await rotateRelay(rotator)

    const after = await readRelayCredentials()
    expect(after.username).toBe(before.username)
    expect(after.password).not.toBe(before.password)
    expect(await deliverOne(relay)).toMatchObject({ type: 'OrderPlaced' })
    for (const { password } of [before, after]) {
      expect(lines.join('\n')).not.toContain(password)
    }
  })

  it('the relay keeps delivering after its secret rotates to the alternate database user', async () => {
    await rotateRelay(migrate)

    expect((await readRelayCredentials()).username).toBe('local_relay_2')
    expect(await deliverOne(relay)).toMatchObject({ type: 'OrderPlaced' })

    await query('DROP USER local_relay')
    expect(await deliverOne(relay)).toMatchObject({ type: 'OrderPlaced' })
  })

  it('the relay applies changed settings from Secrets Manager without leaving sessions open', async () => {
    // The canary has run, so its secret is free to hold the settings.
    const SecretId = loginSecretArn('canary')
    const reloading = start('relay', { OUTBOX_SETTINGS_SECRETS: SecretId })

    for (const source of ['first', 'second']) {
      const [SecretString] = splitSettings(
        { revision: source, variables: { OUTBOX_SOURCE: source } },
        (text) => text.length,
      )
      await secrets.send(new PutSecretValueCommand({ SecretId, SecretString }))
      expect(await deliverOne(reloading)).toMatchObject({ source })
    }

    await expect.poll(() => query(sessionsSql[engine]), { timeout: 60_000 }).toEqual([])
  })
}
