import { beforeEach, describe, expect, it } from 'vitest'
import { toEnvironment } from '../../src/config/parse.js'
import { relaySettings } from '../../src/config/settings.js'
import { buildLambdaEnvironment } from '../../src/local/lambda/environment.js'
import { LocalFunction } from '../../src/local/lambda/local-function.js'
import { resolveBuiltFile } from '../../src/local/lambda/package-root.js'
import { RESOURCE_ARN, loginSecretArn } from '../../src/local/setup/database.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

const { stack, clients } = await startTestStack({ relays: 0, config: { relay: longTimeouts } })

describe('a misconfigured relay', () => {
  /** Invokes the bundled relay once with these environment overrides and returns its error and logs. */
  async function start(changes: Readonly<Record<string, string>>) {
    const { endpoint, queues } = stack.description
    const settings = toEnvironment(relaySettings, {
      resourceArn: RESOURCE_ARN,
      secretArn: loginSecretArn('relay'),
      database: stack.description.database,
      installation: 'local',
      destinations: { queue: { type: 'sqs', queueUrl: queues.queue! } },
      profile: 'drain',
    })

    const relay = new LocalFunction(
      {
        name: 'relay',
        hostPath: resolveBuiltFile('local', 'lambda-host.mjs'),
        modulePath: resolveBuiltFile('lambdas', 'relay', 'index.mjs'),
        timeoutSeconds: 90,
        environment: { ...buildLambdaEnvironment('relay', endpoint), ...settings, ...changes },
      },
      () => undefined,
    )

    try {
      const { error, logs } = await relay.invoke()
      const logged = logs
        .filter((line) => line.startsWith('{"level"'))
        .map((line) => JSON.parse(line) as Record<string, string>)
      // Ignore the warnings logged while the relay retries authentication in case the password is being rotated.
      return { error, logged: logged.filter(({ logId }) => logId !== 'database-stalled'), logs }
    } finally {
      await relay.stop()
    }
  }

  beforeEach(async () => {
    await clients.execute(`INSERT INTO outbox.events (event_type, payload) VALUES ('Waiting', '{"n": 1}')`)
  })

  it.each([
    [
      'a wrong cluster ARN',
      { OUTBOX_CLUSTER_ARN: 'arn:aws:rds:us-east-1:000000000000:cluster:nobody' },
      'database-error',
      /cluster:nobody/,
    ],
    [
      'a wrong secret',
      { OUTBOX_SECRET_ARN: 'arn:aws:secretsmanager:us-east-1:000000000000:secret:nobody-AbCdEf' },
      'database-error',
      /secret:nobody-AbCdEf/,
    ],
    [
      'a schema without an outbox',
      { OUTBOX_SCHEMA: 'elsewhere' },
      'schema-refused',
      /schema "elsewhere" has no outbox: run the migration/,
    ],
    [
      'a setting out of range',
      { OUTBOX_LEASE_SECONDS: '5' },
      'configuration-error',
      /^OUTBOX_LEASE_SECONDS is invalid: .*Received: "5"$/,
    ],
    [
      "another installation's outbox",
      { OUTBOX_INSTALLATION: 'second' },
      'schema-refused',
      /served by installation "local", so "second" must not/,
    ],
  ])('fails with a one-line error if it is configured with %s', async (_, changes, logId, reason) => {
    const { error, logged } = await start(changes)

    expect(error).not.toBeNull()
    expect(logged.map((line) => line.logId)).toEqual([logId])
    expect(logged[0]?.reason).toMatch(reason)
    expect(logged[0]?.reason).not.toContain('\n')

    await stack.invoke('relay')
    await expectDelivered()
  })

  it('exits with a one-line error if the schema is too new', async () => {
    await clients.execute(`UPDATE outbox.meta SET min_relay_version = '9.0.0'`)

    try {
      const { error, logged } = await start({})
      expect(error).not.toBeNull()
      expect(logged.map((line) => line.logId)).toEqual(['schema-refused'])
      expect(logged[0]?.reason).toMatch(/needs relay 9\.0\.0 or later, but this is \d+\.\d+\.\d+/)
    } finally {
      await clients.execute(`UPDATE outbox.meta SET min_relay_version = '0.1.0'`)
    }

    await stack.invoke('relay')
    await expectDelivered()
  })

  async function expectDelivered(): Promise<void> {
    const { records } = await clients.execute(`SELECT count(*) FROM outbox.queue`)
    expect(records).toEqual([[{ longValue: 0 }]])
  }
})
