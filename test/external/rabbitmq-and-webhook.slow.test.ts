import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { CreateSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager'
import pg from 'pg'
import { Webhook } from 'standardwebhooks'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { createInbox, eventHandler, fromVerifiedWebhook } from '../../src/client/drivers/pg.js'
import { connect } from '../../src/destinations/webhook/connect.js'
import { secretArn } from '../../src/local/secrets/secrets-manager.js'
import { startLocalStack } from '../../src/local/stack.js'
import { createCertificateAuthority } from '../support/network/certificate-authority.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { openPublisher, send } from '../support/destinations/open-publisher.js'
import { runOutbox } from '../support/commands/outbox-command.js'
import { buildSizedPayload } from '../support/relay/payloads.js'
import { startRabbitmq } from '../support/destinations/rabbitmq.js'
import { SIGNING_SECRET, startWebhookEndpoint } from '../support/destinations/webhook-endpoint.js'

const pollOptions = { timeout: 120_000, interval: 200 }
const authority = await createCertificateAuthority()
const tls = await authority.issue()
const broker = await startRabbitmq({ tls })
const folder = await mkdtemp(join(tmpdir(), 'outbox-brokers-'))
afterAll(() => Promise.all([broker.stop(), authority.remove(), rm(folder, { recursive: true })]))

/** Starts a local stack that publishes over TLS, with one secret in the environment and one in Secrets Manager. */
async function startOutbox() {
  const endpoint = await startWebhookEndpoint(tls)
  const config = join(folder, 'outbox.json')
  const destinations = {
    broker: {
      type: 'rabbitmq',
      url: `amqps://127.0.0.1:${broker.tlsPort}`,
      exchange: 'orders',
      secretEnv: 'BROKER_LOGIN',
    },
    partner: { type: 'webhook', url: endpoint.url, secretArn: secretArn('partner') },
  }
  const routes = [{ eventType: '*', to: ['broker', 'partner'] }]
  await writeFile(config, JSON.stringify({ installation: 'local', destinations, routes }))

  vi.stubEnv('BROKER_LOGIN', JSON.stringify({ username: 'guest', password: 'guest' }))
  vi.stubEnv('NODE_EXTRA_CA_CERTS', authority.certFile)

  const logs: string[] = []
  const stack = await startLocalStack({ port: 0, relays: 0, config, log: (line) => logs.push(line) })
  const { databaseUrl, endpoint: awsUrl, region } = stack.description
  const pool = new pg.Pool({ connectionString: databaseUrl }).on('error', () => undefined)
  onTestFinished(() => pool.end().finally(() => stack.stop()))

  await new SecretsManagerClient(sdkOptions(awsUrl)).send(
    new CreateSecretCommand({ Name: 'partner', SecretString: SIGNING_SECRET }),
  )

  const aws = {
    AWS_ENDPOINT_URL: awsUrl,
    AWS_REGION: region,
    AWS_ACCESS_KEY_ID: 'local',
    AWS_SECRET_ACCESS_KEY: 'local',
  }
  const query = async (sql: string, ...values: string[]) => (await pool.query<object>(sql, values)).rows
  return {
    endpoint,
    config,
    logs,
    pool,
    query,
    databaseUrl,
    lambda: () => stack.invoke('relay'),
    command: (...args: string[]) => runOutbox(args, { ...aws, OUTBOX_DATABASE_URL: databaseUrl }),
    write: (type: string, payload = '{}') =>
      query('INSERT INTO outbox.events (event_type, payload) VALUES ($1, $2)', type, payload),
    /** Runs a relay until only `left` deliveries remain, since a request can time out on a busy machine. */
    drain: async (relay: () => Promise<unknown>, left = 0) => {
      const readQueue = () => query('SELECT destination, last_error FROM outbox.queue')
      await expect.poll(() => relay().then(readQueue), pollOptions).toHaveLength(left)
    },
  }
}

async function readWithPhp(queue: string): Promise<string> {
  const program = String.raw`
    require 'PhpAmqpLib/autoload.php';
    $connection = new PhpAmqpLib\Connection\AMQPStreamConnection('127.0.0.1', ${broker.port}, 'guest', 'guest', read_write_timeout: 60);
    $channel = $connection->channel();
    while ($message = $channel->basic_get('${queue}', true)) echo $message->getBody();`
  return (await promisify(execFile)('php', ['-r', program], { maxBuffer: Infinity })).stdout
}

it('the Lambda relay and outbox run deliver payloads unchanged and honor the same webhook Retry-After delay', async () => {
  const { endpoint, config, logs, query, write, drain, lambda, command } = await startOutbox()
  const runOnce = async () => logs.push(JSON.stringify(await command('run', '--once', '--config', config)))
  await broker.declare('orders', { bindingKey: 'Large' })
  const payloads = [buildSizedPayload(300_000, 'four-byte'), buildSizedPayload(1000, 'four-byte')]

  for (const [index, relay] of [lambda, runOnce].entries()) {
    await write('Large', payloads[index])
    await drain(relay)
    const { body, headers } = endpoint.requests.at(-1)!
    expect(body.endsWith(`"data":${payloads[index]}}`)).toBe(true)
    expect(new Webhook(SIGNING_SECRET).verify(body, headers)).toMatchObject({ type: 'Large' })
  }

  await broker.restart()
  const bodies = await readWithPhp('orders')
  expect(payloads.map((payload) => bodies.includes(`"data":${payload}}`))).toEqual([true, true])

  endpoint.respond = (response, { url }) => response.writeHead(429, { 'retry-after': '3000' }).end(url)
  await query(
    `INSERT INTO outbox.events (event_type, destination, payload) SELECT 'Unbound', 'broker', '{}' FROM generate_series(1, 500)`,
  )
  await write('Large')
  await drain(lambda, 501)
  const requests = endpoint.requests.length

  await write('Large')
  await drain(runOnce, 502)
  expect(endpoint.requests).toHaveLength(requests)

  const { out } = await command('status')
  expect(out).toMatch(/wait for the Retry-After delay to pass/i)
  const storedRows = await Promise.all(
    ['destinations', 'queue', 'audit'].map((table) => query(`SELECT * FROM outbox.${table}`)),
  )
  expect(JSON.stringify([logs, out, storedRows])).not.toMatch(/(path|query)-token|whsec_|guest/)
})

it('the PHP RabbitMQ example and a webhook consumer each count a replayed order only once', async () => {
  const { endpoint, pool, databaseUrl, query, write, drain, lambda, command } = await startOutbox()
  await query(
    `CREATE TABLE public.customers AS SELECT unnest(ARRAY['Zoë', 'last']) AS name, 0 AS orders, 0 AS webhooks`,
  )
  const handle = eventHandler(createInbox({ database: pool, consumer: 'partner' }), {
    OrderCreated: ({ data }, tx) =>
      tx.query('UPDATE customers SET webhooks = webhooks + 1 WHERE name = $1', [
        (data as { customer: string }).customer,
      ]),
  })
  endpoint.respond = async (response, { body, headers }) => {
    new Webhook(SIGNING_SECRET).verify(body, headers)
    await handle(fromVerifiedWebhook(body, headers))
    response.end()
  }

  const { hostname, port, pathname, username, password } = new URL(databaseUrl)
  const DB_DSN = `pgsql:host=${hostname};port=${port};dbname=${pathname.slice(1)}`
  const worker = spawn('php', ['examples/php/consume-rabbitmq.php'], {
    env: { ...process.env, AMQP_URL: broker.url, DB_DSN, DB_USER: username, DB_PASSWORD: password },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  onTestFinished(() => void worker.kill())
  expect(String(await Promise.race([once(worker.stdout, 'data'), once(worker, 'exit')]))).toBe('Waiting for orders\n')

  await write('OrderCreated', '{"customer": "Zoë"}')
  await drain(lambda)
  expect(await command('replay', '--type', 'OrderCreated', '--from', '1h', '--reason', 'test')).toMatchObject({
    code: 0,
  })
  expect(await query('SELECT 1 FROM outbox.queue')).toHaveLength(2)
  await drain(lambda)

  await write('OrderCreated', '{"customer": "last"}')
  await drain(lambda)

  const expectedCounts = { orders: 1, webhooks: 1 }
  await expect
    .poll(() => query('SELECT orders, webhooks FROM customers'), pollOptions)
    .toEqual([expectedCounts, expectedCounts])
})

it('delivery to a webhook requires a trusted certificate that matches the host name', async () => {
  const [validEndpoint, mismatchedEndpoint] = [
    await startWebhookEndpoint(tls),
    await startWebhookEndpoint(await authority.issue(['other.test'])),
  ]
  const post = (url: string, secret?: object) => send(openPublisher(connect, { type: 'webhook', url }, secret))

  expect(await post(validEndpoint.url, { ca: authority.cert })).toMatchObject([{ kind: 'accepted' }])
  expect(await post(validEndpoint.url)).toMatchObject([{ code: 'WebhookTlsFailed' }])
  expect(await post(mismatchedEndpoint.url, { ca: authority.cert })).toMatchObject([{ code: 'WebhookTlsFailed' }])
  expect([validEndpoint.requests.length, mismatchedEndpoint.requests.length]).toEqual([1, 0])
})
