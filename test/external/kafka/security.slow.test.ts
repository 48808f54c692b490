import { execFile } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { pickFreePort } from '../../../scripts/support/ports.js'
import type { Publisher } from '../../../src/core/ports/index.js'
import type { KafkaDestination } from '../../../src/destinations/kafka/kind.js'
import { createCertificateAuthority } from '../../support/network/certificate-authority.js'
import { kafkaPublisher, publishEvents } from '../../support/destinations/open-publisher.js'
import { fetchKafka, startKafka } from '../../support/destinations/kafka.js'
import { runOutbox, startOutbox } from '../../support/commands/outbox-command.js'
import { freshDatabase } from '../../support/database/postgres.js'

const SECURITY = 'org.apache.kafka.common.security'
const POLL_OPTIONS = { timeout: 90_000, interval: 500 }
const clusterArn = 'arn:aws:kafka:eu-west-1:111122223333:cluster/shop/0a-1'

const directory = await mkdtemp(join(tmpdir(), 'outbox-kafka-security-'))
const authority = await createCertificateAuthority()
const [server, client] = await Promise.all([authority.issue(['127.0.0.1']), authority.issue(['relay'])])
await writeFile(join(directory, 'server.pem'), server.key + server.cert)
await promisify(execFile)('javac', [
  '-proc:none',
  '-cp',
  await fetchKafka(),
  '-d',
  directory,
  'test/external/kafka/MskTokenValidator.java',
])

const ports = { sasl: await pickFreePort(), mutual: await pickFreePort() }
const kafka = await startKafka({
  neverRestarts: true,
  classes: directory,
  listeners: { SASL: { protocol: 'SASL_SSL', port: ports.sasl }, MUTUAL: { protocol: 'SSL', port: ports.mutual } },
  scram: ['512=[name=relay', '256=[name=relay', '512=[name=stranger'].map(
    (user) => `SCRAM-SHA-${user},password=hunter2]`,
  ),
  properties: {
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': join(directory, 'server.pem'),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': authority.certFile,
    'listener.name.mutual.ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512,SCRAM-SHA-256,PLAIN,OAUTHBEARER',
    'listener.name.sasl.scram-sha-512.sasl.jaas.config': `${SECURITY}.scram.ScramLoginModule required;`,
    'listener.name.sasl.scram-sha-256.sasl.jaas.config': `${SECURITY}.scram.ScramLoginModule required;`,
    'listener.name.sasl.plain.sasl.jaas.config': `${SECURITY}.plain.PlainLoginModule required user_relay="hunter2";`,
    'listener.name.sasl.oauthbearer.sasl.jaas.config': `${SECURITY}.oauthbearer.OAuthBearerLoginModule required;`,
    'listener.name.sasl.oauthbearer.sasl.server.callback.handler.class': 'MskTokenValidator',
    'connections.max.reauth.ms': '900000',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS;User:relay;User:CN=relay',
  },
})
afterAll(() => Promise.all([kafka.stop(), authority.remove(), rm(directory, { recursive: true })]))
afterEach(() => {
  vi.unstubAllEnvs()
  vi.useRealTimers()
})
await kafka.createTopic('orders', { partitions: 1 })
const database = await freshDatabase('kafka')

const ca = authority.cert
const credentials = { ca, username: 'relay', password: 'hunter2' }
const secureDestination = {
  bootstrapServers: `127.0.0.1:${ports.sasl}`,
  topic: 'orders',
  tls: true,
  secretEnv: 'KAFKA_LOGIN',
}
const scram = { auth: 'scram-sha-512' } as const
const iam = { auth: 'iam', clusterArn } as const
const mutual = { bootstrapServers: `127.0.0.1:${ports.mutual}` }

function createPublisher(changes: Partial<KafkaDestination>, secret: object): Publisher {
  const aws = {
    AWS_ACCESS_KEY_ID: 'local',
    AWS_SECRET_ACCESS_KEY: 'local',
    AWS_PROFILE: undefined,
    AWS_CONFIG_FILE: devNull,
  }
  for (const [name, value] of Object.entries({ ...aws, KAFKA_LOGIN: JSON.stringify(secret) })) {
    vi.stubEnv(name, value)
  }
  return kafkaPublisher({ ...secureDestination, ...changes })
}

describe('a publisher for a broker with TLS and authentication', () => {
  it.each<[string, string, Partial<KafkaDestination>, object]>([
    ['SCRAM-SHA-512', 'accepted', scram, credentials],
    ['SCRAM-SHA-256', 'accepted', { auth: 'scram-sha-256' }, credentials],
    ['PLAIN', 'accepted', { auth: 'plain' }, credentials],
    ['an IAM token', 'accepted', iam, { ca }],
    ['a client certificate', 'accepted', mutual, { ca, cert: client.cert, key: client.key }],
    ['a wrong password', 'busy KafkaAuthenticationFailed', { auth: 'plain' }, { ...credentials, password: 'wrong' }],
    [
      'a token for another region',
      'busy KafkaAuthenticationFailed',
      { ...iam, clusterArn: clusterArn.replace('eu', 'us') },
      { ca },
    ],
    ['a user without an ACL', 'busy KafkaAuthorizationFailed', scram, { ...credentials, username: 'stranger' }],
    ['an untrusted certificate authority', 'busy KafkaTlsFailed', scram, { ...credentials, ca: undefined }],
    [
      'a host name that is not in the certificate',
      'busy KafkaTlsFailed',
      { ...scram, bootstrapServers: `localhost:${ports.sasl}` },
      credentials,
    ],
    ['no credentials', 'busy KafkaUnavailable', {}, { ca }],
  ])('with %s returns "%s"', async (_, expected, changes, secret) => {
    expect(await publishEvents(createPublisher(changes, secret))).toEqual([expected])
  })

  it('uses the rotated password after the old password is rejected', async () => {
    const publisher = createPublisher(scram, { ...credentials, password: 'old' })
    expect(await publishEvents(publisher)).toEqual(['busy KafkaAuthenticationFailed'])

    vi.stubEnv('KAFKA_LOGIN', JSON.stringify(credentials))
    await expect.poll(() => publishEvents(publisher), POLL_OPTIONS).toEqual(['accepted'])
  })

  it('signs a new token before an IAM session expires', async () => {
    const publisher = createPublisher(iam, { ca })
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    expect(await publishEvents(publisher)).toEqual(['accepted'])

    vi.advanceTimersToNextTimer()
    expect(await publishEvents(publisher)).toEqual(['accepted'])

    vi.stubEnv('AWS_ACCESS_KEY_ID', 'revoked')
    vi.advanceTimersToNextTimer()
    expect(await publishEvents(publisher)).toEqual(['busy KafkaAuthenticationFailed'])
  })
})

describe('the built package', () => {
  const environment = { KAFKA_LOGIN: JSON.stringify(credentials) }
  const insert = (type: string): string => `INSERT INTO outbox.events (event_type, payload) VALUES ('${type}', '{}')`
  const readStoredTypes = async (): Promise<unknown[]> =>
    (await kafka.read('orders')).map(({ headers }) => headers['eventType'])

  async function writeConfig(changes: Partial<KafkaDestination>): Promise<string[]> {
    const file = join(directory, 'outbox.json')
    const events = { type: 'kafka', ...secureDestination, ...changes }
    await writeFile(
      file,
      JSON.stringify({
        installation: 'shop',
        destinations: { events },
        relay: { requestTimeoutMs: 30_000, leaseSeconds: 60 },
      }),
    )
    return ['--config', file]
  }

  it('delivers with outbox run and exits without printing the password', async () => {
    const flags = [...(await writeConfig(scram)), '--database-url', database.url()]
    const migration = await runOutbox(['migrate', ...flags])
    expect(migration.code, migration.err).toBe(0)
    await database.query(insert('FromProcess'))

    const { code, out, err } = await runOutbox(['run', '--once', ...flags], environment)

    expect(code, out + err).toBe(0)
    expect(out + err).not.toContain('hunter2')
    expect(await readStoredTypes()).toContain('FromProcess')
  })

  it('delivers with IAM authentication from the Lambda bundle in outbox local', async () => {
    const service = `new (require('pg').Pool)({ connectionString: process.env.DATABASE_URL })
      .query("${insert('FromLambda')}").then(() => console.log('inserted')); setInterval(() => {}, 1000)`
    const local = startOutbox(
      ['local', ...(await writeConfig(iam)), '--port', '0', '--', 'node', '-e', service],
      environment,
    )
    onTestFinished(async () => {
      local.signal('SIGINT', 'group')
      await local.ended
    })

    await local.seen('inserted')
    await expect.poll(readStoredTypes, POLL_OPTIONS).toContain('FromLambda')
  })
})
