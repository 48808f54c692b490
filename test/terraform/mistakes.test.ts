import { afterAll, beforeAll, expect, it } from 'vitest'
import { mustSucceed } from '../../scripts/support/program.js'
import { routePairs } from '../support/destinations/route-pairs.js'
import { minimal, buildModuleCall } from './support/configurations.js'
import { buildTestArn } from './support/names.js'
import { type OfflineWorkspace, openOfflineWorkspace } from './support/offline-plan.js'

const { orders } = minimal.destinations
const endpoint = { engine: 'mysql', host: 'db.example.com' }
const withDestination = (destination: object) => ({ destinations: { orders: destination } })

/** Lists every pair of routes in one call. A prefix keeps each pair from matching the events of the others. */
const pairedRoutes = routePairs.flatMap(({ routes }, index) =>
  routes.map((route) => ({ ...route, eventType: `${index}:${route.eventType}` })),
)
const routeProblems = routePairs.flatMap(({ isRefused }, index) => {
  const pattern = JSON.stringify(pairedRoutes[2 * index]!.eventType)
  return isRefused
    ? `routes[${2 * index + 1}] never applies because routes[${2 * index}] (${pattern}) matches first`
    : []
})

/**
 * Invalid overrides for a valid module call, with the expected messages. Independent mistakes share a call to save
 * time.
 */
const mistakes: Readonly<Record<string, readonly [changes: object, ...messages: string[]]>> = {
  variables: [
    {
      relays: 1.5,
      profile: 'fast',
      open_telemetry: { AUTHORIZATION: 'hunter2' },
      schema: 'Outbox',
      master_secret_arn: 'hunter2',
      cluster_arn: null,
      endpoint: { ...endpoint, engine: 'aurora-mysql' },
      alarm_email: 'on-call@example.com',
      alarm_topic_arns: [buildTestArn('sns', 'on-call')],
    },
    'relays must be a whole number from 1 to 8. Received: 1.5.',
    'profile must be one of "continuous", "drain". Received: "fast".',
    'schema must be a plain lower-case schema name. Received: "Outbox".',
    'Each name in open_telemetry must be',
    'master_secret_arn must be the ARN of a secret',
    'cluster_arn must be the ARN of an Aurora cluster',
    'endpoint.engine must be "postgres" or "mysql", even for Aurora. Received: "aurora-mysql".',
    'alarm_email is set, but so is alarm_topic_arns',
  ],
  alarms: [{ alarm_topic_arns: [buildTestArn('sns', 'on-call.fifo')] }, 'alarm_topic_arns contains a FIFO topic'],
  two_addresses: [{ alarm_email: 'a@example.com,b@example.com' }, 'alarm_email must be a valid email'],
  lag_threshold: [{ destinations: { orders: { ...orders, lagThresholdSeconds: 59 } } }, 'lagThresholdSeconds'],
  ineffective_routes: [
    { destinations: { bus: orders, billing: orders }, routes: pairedRoutes },
    `: ${routeProblems.join(', and ')}. Move it before that route`,
  ],
  profile: [{ profile: 'on-demand' }, 'The module does not support the "on-demand" profile yet.'],
  names: [
    { connection: 'direct', destinations: { 'my orders': orders } },
    'endpoint is missing, but connection is "direct"',
    'Received: ["my orders"].',
  ],
  type: [
    { ...withDestination({ type: 'kinesis' }), endpoint: { ...endpoint, host: 'db.example.com:3306' } },
    'The type of destinations.orders must be one of',
    'endpoint.host must be a host name, without a scheme or port',
  ],
  // A plan reports only the first failed validation of each variable.
  many_consumers: [
    {
      alarm_missed_after_seconds: 30,
      alarm_consumers: Object.fromEntries(Array.from({ length: 21 }, (_, index) => [`consumer-${index}`, ['Placed']])),
    },
    'alarm_missed_after_seconds must be a whole number from 900 to 604800. Received: 30.',
    'alarm_consumers must contain at most 20 consumers. Received: 21.',
  ],
  consumer_names: [
    { alarm_consumers: { 'my stock': ['Placed'], ['__proto__']: ['Placed'], 'shop/stock': ['Placed'] } },
    'as in createInbox, and must not be __proto__. Received: ["__proto__","my stock"].',
  ],
  no_types: [
    { alarm_consumers: { empty: [], absent: null } },
    'Each consumer in alarm_consumers must list at least one event type. Received: ["absent","empty"].',
  ],
  event_types: [
    { alarm_consumers: { stock: ['Order*', 'Order?', 'OutboxCanary', '', null, 'ü'.repeat(128), 'x'.repeat(255)] } },
    `without the wildcards * and ?, and must not be OutboxCanary. Received: ["Order*","Order?","OutboxCanary","",null,"${'ü'.repeat(128)}"].`,
  ],
  many_types: [
    { alarm_consumers: { stock: Array.from({ length: 200 }, (_, index) => `com.example.orders.Type${index}`) } },
    "the destinations, routes and consumers do not fit into a function's environment. Set it to 1.",
  ],
  too_many_types: [
    { alarm_consumers: { stock: Array.from({ length: 1000 }, (_, index) => `com.example.orders.Type${index}`) } },
    'The event types in alarm_consumers must take at most 56000 bytes in the database, so list fewer.',
  ],
  short_retention: [{ alarm_consumers: { stock: ['Placed'] }, retention_days: 2 }],
  takeover: [{ take_over_from: 'previous' }, 'event_source is missing, but a takeover requires it'],
  takeover_of_itself: [{ take_over_from: minimal.installation }],
  limits: [
    {
      destinations: Object.fromEntries(Array.from({ length: 101 }, (_, index) => [`q${index}`, orders])),
      routes: Array.from({ length: 1001 }, (_, index) => ({ eventType: `Type${index}`, to: 'q0' })),
    },
    'destinations has 101 entries, which exceeds the limit of 100.',
    'routes has 1001 entries, which exceeds the limit of 1000.',
  ],
  no_routes: [{ destinations: { orders, audit: orders } }, 'routes is missing. With multiple destinations'],
  properties: [
    {
      routes: [],
      destinations: {
        misspelt: { type: 'sqs', queue_arn: orders.queueArn },
        created: { ...orders, create: {} },
        // An unknown value for one property doesn't delay validation of the others.
        unknown: { type: 'sqs', queueArn: '${terraform_data.later.id}', maxBytes: 5, format: 'xml' },
        url: { type: 'sqs', queueArn: 'https://example.com/orders' },
        bus: {
          type: 'eventbridge',
          eventBusArn: buildTestArn('events', 'event-bus/shop'),
          sourceByType: { 'Invoice*': 'shop.billing', OutboxCanary: 'shop', a: 'aws.s3', b: '', c: 5, d: null },
        },
        queue: { ...orders, sourceByType: { a: 'shop' } },
        far: { type: 'sns', topicArn: 'arn:aws:sns:us-east-1:111122223333:far' },
        hook: {
          type: 'webhook',
          url: 'https://me:hunter2@example.com',
          secretArn: 'hunter2',
          secretEnv: 'A',
          allowHttp: 'true',
        },
      },
    },
    'destinations.misspelt.queue_arn is not a valid property. The valid ones are',
    'destinations.misspelt.queueArn is missing. It must be the ARN of an SQS queue',
    'destinations.created.create is not a valid property. Create the resource outside the module and specify its ARN.',
    'destinations.unknown.maxBytes must be a whole number from 1024 to 1048576. Received: 5.',
    'destinations.unknown.format must be one of "cloudevents", "raw"',
    'destinations.url.queueArn must be the ARN of an SQS queue',
    'Each key in destinations.bus.sourceByType must be an exact event type without wildcards, other than OutboxCanary and __proto__. Received: ["Invoice*","OutboxCanary"].',
    `Each source in destinations.bus.sourceByType must be a string of 1 to 256 characters that doesn't begin with "aws.". Received: ["aws.s3","",5,null].`,
    'destinations.queue.sourceByType is not a valid property. Only a destination of type eventbridge',
    'destinations.far.topicArn is in us-east-1, but the relay is in eu-central-1.',
    'destinations.hook.url must not contain a username or password',
    'destinations.hook.secretArn must be the ARN of a secret',
    'destinations.hook.secretEnv is not a valid property. Store the credentials in Secrets Manager',
    'destinations.hook.allowHttp must be true or false. Received: "true".',
  ],
  combinations: [
    {
      ...withDestination({ ...orders, queueArn: '${terraform_data.later.id}' }),
      cluster_arn: 'arn:aws:rds:us-east-1:111122223333:cluster:shop',
      installation: 'a-name-of-twenty-five-abc',
      connection: 'direct-migration',
      endpoint: { ...endpoint, security_group_ids: ['sg-0a0a0a0a'] },
      routes: [
        { eventType: '*', to: 'orders' },
        { eventType: 'Order*', to: ['order'], on_failure: 'skip' },
      ],
      tick_minutes: 2,
      reserved_concurrency: 1,
      relays: 2,
      relay_request_timeout_ms: 8000,
      relay_retry_base_ms: 2000,
      relay_retry_cap_ms: 1000,
      environment_variables: { OUTBOX_SCHEMA: 'other' },
    },
    'the provider is in account 111122223333 and eu-central-1',
    'installation is 25 characters, which is too long for the database usernames derived from it. Use at most 22.',
    'network is missing, but the database or a broker has a security group',
    'routes[0] matches all events ("*")',
    'routes[1].on_failure is not a valid property',
    'routes[1].to refers to "order", which is not configured. Configured destinations: orders.',
    'relay_pass_seconds is 75, but must exceed the schedule interval (120 s)',
    'reserved_concurrency is 1, but 2 runs can overlap',
    'relay_request_timeout_ms is 8000, but must be below 8000 so that requests finish before the 15 s lease expires. Reduce it or increase relay_lease_seconds',
    'relay_retry_base_ms is 2000, but must not exceed relay_retry_cap_ms (1000).',
    'environment_variables contains OUTBOX_SCHEMA, which the module sets',
  ],
  drain: [
    {
      ...withDestination({ type: 'webhook', url: `https://example.com/${'x'.repeat(5000)}`, backlogAgeSeconds: 90 }),
      profile: 'drain',
      tick_minutes: 7,
      alarm_backlog_age_seconds: 60,
      routes: [{ eventType: '*' }],
    },
    'tick_minutes is 7, but the "drain" profile requires one of 10, 12, 15, 20, 30, 60.',
    'alarm_backlog_age_seconds is 60, but with the "drain" profile',
    '.backlogAgeSeconds is 90, but with the "drain" profile',
    'routes[0] must be an object with eventType and to.',
    "the destinations, routes and consumers do not fit into a function's environment. Set it to 1.",
  ],
}

let workspace: OfflineWorkspace
let errors: readonly string[]
let warnings: readonly string[]

beforeAll(async () => {
  workspace = await openOfflineWorkspace()

  // Pass values through a variable. Otherwise, the plan would stop after validating the literal values.
  const toVariableReferences = (changes: object, name: string) =>
    Object.fromEntries(
      Object.entries(changes).map(([key, value]) => [
        key,
        JSON.stringify(value).includes('${') ? value : `\${var.changes.${name}.${key}}`,
      ]),
    )
  const entries = Object.entries(mistakes)
  await workspace.write('main.tf.json', {
    variable: { changes: { default: Object.fromEntries(entries.map(([name, [changes]]) => [name, changes])) } },
    module: Object.fromEntries(
      entries.map(([name, [changes]]) => [
        name,
        { ...buildModuleCall(minimal), ...toVariableReferences(changes, name) },
      ]),
    ),
    resource: { terraform_data: { later: {} } },
  })

  mustSucceed(await workspace.run('get'))
  const { output } = await workspace.run('plan', '-json')
  const diagnostics = output
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as { diagnostic?: Record<'severity' | 'summary' | 'detail', string> }).diagnostic)
  const listTexts = (severity: string) =>
    diagnostics.flatMap((diagnostic) =>
      diagnostic?.severity === severity ? [`${diagnostic.summary}: ${diagnostic.detail}`] : [],
    )
  errors = listTexts('error')
  warnings = listTexts('warning')
}, 600_000)

afterAll(() => workspace.close())

const messages = Object.values(mistakes).flatMap(([, ...texts]) => texts)

it.each(messages)('terraform plan rejects invalid module inputs with the error: %s', (message) => {
  expect(errors).toContainEqual(expect.stringContaining(message))
})

it('terraform plan reports only the expected errors for invalid inputs, without revealing a secret', () => {
  expect(errors.filter((error) => !messages.some((message) => error.includes(message)))).toEqual([])
  expect(errors.join()).not.toContain('hunter2')
})

it('terraform plan warns only about the module whose retention is too short to replay missed events', () => {
  expect(warnings.filter((warning) => warning.includes('missed events'))).toEqual([
    expect.stringContaining(
      'but retention_days is 2, so they may be deleted before you can replay them. Set retention_days to 3.',
    ),
  ])
})
