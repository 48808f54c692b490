// Measures a default consumer from `addConsumer` on the local stack, with the published Data API call times. One machine
// can't run all of its instances at full speed, so every call takes longer by the same factor.
import { setTimeout as pause } from 'node:timers/promises'
import { Duration, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { OutboxRelay } from '../../lib/index.js'
import { build } from '../../scripts/build.mjs'
import { waitFor } from '../../scripts/support/poll.js'
import { createDataApiDatabase, createInbox, sqsHandler } from '../../src/client/drivers/data-api.js'
import { createRdsDataClient, type RDSDataClient } from '../../src/db/data-api/client.js'
import { startLocalConsumer } from '../../src/local/consumer/consumer.js'
import type { LocalStack } from '../../src/local/stack.js'
import { CALL_MS, SMALL_RESPONSE_BYTES } from '../../test/rigs/simulator/call-times.js'
import { createTmpdir } from '../../test/support/commands/leftovers.js'
import { createApp } from '../../test/support/deployment/cdk-app.js'
import { startRigStack } from '../../test/support/load/stack.js'
import { PAYLOAD } from '../../test/support/load/workload.js'
import { NEVER } from '../support/handlers.js'
import type { Suite } from '../support/suite.js'

const NAME = 'stock'
const SLOWDOWN = 25
const EVENTS = 600
const KEYS = 200
/** The share of events at each end of the run that isn't timed, because some instances are starting or idle. */
const MARGIN = 0.15
const TIMEOUT_SECONDS = 600

interface Mapping {
  readonly BatchSize: number
  readonly ScalingConfig: { readonly MaximumConcurrency: number }
}

export const suite: Suite = async (context) => {
  const { config, mapping } = await synthesizeConsumer()
  const concurrency = mapping.ScalingConfig.MaximumConcurrency
  const { stack, query } = await startRigStack(context, {
    config,
    relays: 0,
    periods: { monitor: NEVER, cleanup: NEVER },
  })
  await stack.createUser({ role: NAME, inbox: true })
  await query('CREATE TABLE effects (position serial, n integer, applied_at timestamptz DEFAULT clock_timestamp())')

  const count = context.size(EVENTS)
  await query(
    `INSERT INTO outbox.events (event_type, ordering_key, payload)
    SELECT 'OrderPlaced', n % $2, $3::jsonb || jsonb_build_object('n', n) FROM generate_series(1, $1::integer) AS n`,
    [count, KEYS, PAYLOAD],
  )
  await stack.invoke('relay')

  const consumers = await startInstances(stack, concurrency, mapping.BatchSize)
  try {
    await waitFor('every event has an effect', { seconds: TIMEOUT_SECONDS, intervalMs: 1000 }, async () => {
      const rows = await query('SELECT DISTINCT n FROM effects')
      return rows.length === count ? true : undefined
    })
  } finally {
    await Promise.all(consumers.map((consumer) => consumer.stop()))
  }

  const effects = await query<{ seconds: number; isInOrder: boolean }>(
    `SELECT extract(epoch FROM applied_at)::float8 AS seconds,
      n > lag(n, 1, 0) OVER (PARTITION BY n % $1 ORDER BY position) AS "isInOrder"
    FROM effects ORDER BY position`,
    [KEYS],
  )
  // The instances work almost in step, so time a whole number of events per instance.
  const first = Math.floor(count * MARGIN)
  const timedCount = concurrency * Math.floor((count - 2 * first) / concurrency)
  const rate = (SLOWDOWN * timedCount) / (effects[first + timedCount]!.seconds - effects[first]!.seconds)
  const faultCount = effects.filter(({ isInOrder }) => !isInOrder).length

  const measure = `a default consumer, with ${concurrency} instances and batches of ${mapping.BatchSize}`
  return [
    { measure, unit: 'events per second', value: rate, target: { atLeast: 300 } },
    { measure, unit: 'repeated or reordered effects', value: faultCount, target: { atMost: 0 }, isGuarantee: true },
  ]
}

/** Reads the settings from a synthesized app so that the suite follows the defaults. */
async function synthesizeConsumer(): Promise<{ config: OutboxRelay['localConfig']; mapping: Mapping }> {
  await build()
  const temporary = await createTmpdir()
  try {
    const stack = new Stack(createApp(temporary.directory), 'Shop')
    const clusterArn = 'arn:aws:rds:eu-central-1:111122223333:cluster:shop'
    const outbox = new OutboxRelay(stack, 'Outbox', {
      cluster: { clusterArn, secret: new Secret(stack, 'Master'), database: 'shop' },
    })
    const handler = new LambdaFunction(stack, 'Handler', {
      runtime: Runtime.NODEJS_26_X,
      handler: 'index.handler',
      code: Code.fromInline('//'),
      timeout: Duration.seconds(30),
    })
    outbox.addConsumer(NAME, { handler, events: ['OrderPlaced'], inbox: true })

    const [mapping] = Object.values(Template.fromStack(stack).findResources('AWS::Lambda::EventSourceMapping'))
    return { config: outbox.localConfig, mapping: mapping?.['Properties'] as Mapping }
  } finally {
    await temporary.remove()
  }
}

/** Starts one poller for each function instance that Lambda would run. The handler runs one small statement. */
function startInstances(stack: LocalStack, concurrency: number, batchSize: number) {
  Object.assign(process.env, stack.environment)
  delete process.env['AWS_PROFILE']

  const client = createRdsDataClient({ endpoint: stack.description.endpoint })
  delayCalls(client)
  const inbox = createInbox({ consumer: NAME, database: createDataApiDatabase({ client }) })
  const handler = sqsHandler(inbox, {
    OrderPlaced: ({ data }, tx) => tx.execute('INSERT INTO effects (n) VALUES (:n)', { n: (data as { n: number }).n }),
  })

  return Promise.all(
    Array.from({ length: concurrency }, () => startLocalConsumer({ name: NAME, from: NAME, handler, batchSize })),
  )
}

/** Holds each response until its call has taken the published time, which depends on the size of the response. */
function delayCalls(client: RDSDataClient): void {
  client.middlewareStack.add(
    (next, { commandName }) =>
      async (args) => {
        const startedAtMs = performance.now()
        const result = await next(args)

        const { $metadata: _, ...body } = result.output
        const callMs = getCallMs(commandName, JSON.stringify(body).length)
        await pause(Math.max(0, startedAtMs + SLOWDOWN * callMs - performance.now()))
        return result
      },
    { step: 'initialize' },
  )
}

function getCallMs(commandName: string | undefined, responseBytes: number): number {
  if (commandName === 'BeginTransactionCommand') {
    return CALL_MS.begin
  }
  if (commandName === 'CommitTransactionCommand') {
    return CALL_MS.commit
  }
  return responseBytes < SMALL_RESPONSE_BYTES ? CALL_MS.small : CALL_MS.large
}
