import type { Context } from 'aws-lambda'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import {
  createCustomResourceHandler,
  recordsOtherSettings,
  restoresSettings,
} from '../../../lambdas/migrate/cloudformation.js'
import { serviceUserHandler } from '../../../lambdas/migrate/service-user.js'
import type { Environment } from '../../../lambdas/stored-settings.js'
import { SchemaError } from '../../../src/core/model/errors.js'
import {
  deploymentRequest,
  startCloudFormationEndpoint,
  type CloudFormationEndpoint,
} from '../../support/deployment/cloudformation-endpoint.js'

const context = { logGroupName: 'orders-migrate', logStreamName: 'stream-1' } as Context
const settings = { OUTBOX_SCHEMA: 'outbox', OUTBOX_ROUTES: '[]' }
const properties = { ServiceToken: 'arn', Release: 'one', Settings: settings }

let cloudFormation: CloudFormationEndpoint
let calls: unknown[]

beforeAll(async () => {
  cloudFormation = await startCloudFormationEndpoint()
})
beforeEach(() => {
  cloudFormation.received.length = 0
  calls = []
})
afterAll(() => cloudFormation.stop())

const buildRequest = (RequestType: string, overrides: Readonly<Record<string, unknown>> = {}) =>
  deploymentRequest(cloudFormation.url, { RequestType, ResourceProperties: properties, ...overrides })

const hooks = {
  recordsOtherSettings: (requested: Environment) =>
    recordsOtherSettings(requested, settings, () => Promise.resolve(settings)),
}

const handler = createCustomResourceHandler((event) => {
  calls.push(event)
  return Promise.resolve('migrated')
}, hooks)

const createFailingHandler = (message: string) =>
  createCustomResourceHandler((event) => {
    calls.push(event)
    return Promise.reject(new SchemaError(message))
  }, hooks)

const getResponses = () => cloudFormation.received.map(({ answer }) => answer)

it("a Create request runs the migration and responds in CloudFormation's format", async () => {
  expect(await handler(buildRequest('Create'), context)).toBe('migrated')
  expect(cloudFormation.received).toMatchObject([{ contentType: undefined }])
  expect(getResponses()).toEqual([
    {
      Status: 'SUCCESS',
      PhysicalResourceId: expect.stringMatching(/^outbox-schema-[0-9a-f]{16}$/) as string,
      StackId: 'arn:aws:cloudformation:eu-central-1:111122223333:stack/outbox-relay-orders/1',
      RequestId: 'request-1',
      LogicalResourceId: 'OutboxMigration',
    },
  ])
})

it.each([
  ['Create', "a rollback deletes this function's log; see docs/operate/failed-deployments.md#read-the-migration-log"],
  ['Update', 'log group orders-migrate, stream stream-1'],
])('a failed %s request fails the invocation and names its log only if a rollback keeps it', async (type, log) => {
  const failingHandler = createFailingHandler('the outbox is served by "billing"')

  await expect(failingHandler(buildRequest(type), context)).rejects.toThrow('served by "billing"')

  expect(getResponses()).toMatchObject([{ Status: 'FAILED', Reason: `the outbox is served by "billing" (${log})` }])
})

it("the response to a failed migration fits CloudFormation's 4,096 bytes even with a very long error", async () => {
  await expect(createFailingHandler('\u{1f4ee}'.repeat(10_000))(buildRequest('Create'), context)).rejects.toThrow(
    SchemaError,
  )
  expect(cloudFormation.received[0]!.bytes).toBeLessThan(4096)
})

it("the migration resource's physical ID depends on the release and settings but not on property order", async () => {
  await handler(buildRequest('Create'), context)
  const { PhysicalResourceId } = getResponses()[0]!
  for (const changed of [
    { ...properties, Release: 'two' },
    { ...properties, Settings: { ...settings, OUTBOX_ROUTES: '[{"eventType":"*","to":"bus"}]' } },
  ]) {
    await handler(buildRequest('Update', { PhysicalResourceId, ResourceProperties: changed }), context)
  }
  const reverseKeys = (value: object) => Object.fromEntries(Object.entries(value).reverse())
  const sameProperties = reverseKeys({ ...properties, Settings: reverseKeys(settings) })

  await handler(buildRequest('Update', { PhysicalResourceId, ResourceProperties: sameProperties }), context)
  const ids = getResponses().map((response) => response.PhysicalResourceId)

  expect(new Set(ids).size).toBe(3)
  expect(ids[3]).toBe(ids[0])
})

it('rolling back an update reruns the migration and succeeds even if the database is unreachable', async () => {
  await handler(buildRequest('Create'), context)
  const { PhysicalResourceId } = getResponses()[0]!
  const update = { PhysicalResourceId, ResourceProperties: { ...properties, Release: 'two' } }
  await expect(createFailingHandler('no')(buildRequest('Update', update), context)).rejects.toThrow('no')
  expect(getResponses()[1]).toMatchObject({ Status: 'FAILED', PhysicalResourceId })

  const rollback = {
    PhysicalResourceId,
    ResourceProperties: properties,
    OldResourceProperties: update.ResourceProperties,
  }
  expect(await handler(buildRequest('Update', rollback), context)).toBe('migrated')
  await createFailingHandler('the database is out of reach')(buildRequest('Update', rollback), context)
  expect(getResponses().slice(2)).toMatchObject([
    { Status: 'SUCCESS', PhysicalResourceId },
    { Status: 'SUCCESS', PhysicalResourceId },
  ])
  expect(calls).toHaveLength(4)
})

it("a Delete request whose routes differ from the function's reports SUCCESS even if its migration fails", async () => {
  const ResourceProperties = {
    ...properties,
    Settings: { ...settings, OUTBOX_ROUTES: '[{"eventType":"*","to":"new"}]' },
  }
  const rollback = buildRequest('Delete', { PhysicalResourceId: 'new', ResourceProperties })

  expect(await handler(rollback, context)).toBe('migrated')
  await expect(createFailingHandler('unreachable')(rollback, context)).rejects.toThrow('unreachable')

  const success = { Status: 'SUCCESS', PhysicalResourceId: 'new' }
  expect(getResponses()).toMatchObject([success, success])
})

const stored = { OUTBOX_SETTINGS_REVISION: 'one' }

it.each<[situation: string, requested: Environment, own: Environment, expected: boolean]>([
  ['a different migration timeout is not', { ...settings, OUTBOX_MIGRATE_SECONDS: '10' }, settings, false],
  ['a different backlog alarm threshold is', { ...settings, OUTBOX_BACKLOG_AGE_SECONDS: '77' }, settings, true],
  ['a different declaration of consumers is', { ...settings, OUTBOX_EXPECTED_CONSUMERS: '{}' }, settings, true],
  ['another installation name is', { ...settings, OUTBOX_INSTALLATION: 'billing' }, settings, true],
  ['no OUTBOX_ROUTES is', {}, settings, true],
  ['the same settings revision is not', stored, stored, false],
  ['the same destinations as the stored settings is not', { ...stored, OUTBOX_DESTINATIONS: 'queue-1' }, stored, false],
  ['different destinations from the stored settings is', { ...stored, OUTBOX_DESTINATIONS: 'queue-2' }, stored, true],
  ['another settings revision is', { OUTBOX_SETTINGS_REVISION: 'two' }, stored, true],
])(
  'a CloudFormation request with %s treated as changing the settings in the database',
  async (_, requested, currentSettings, expected) => {
    const loadStored = () =>
      Promise.resolve({ OUTBOX_DESTINATIONS: 'queue-1', OUTBOX_ROUTES: '[]', ...currentSettings })

    expect(await recordsOtherSettings(requested, currentSettings, loadStored)).toBe(expected)
  },
)

it('deleting the stack runs no migration', async () => {
  await handler(buildRequest('Delete', { PhysicalResourceId: 'outbox-schema-0123456789abcdef' }), context)

  expect(calls).toEqual([])
  expect(getResponses()).toMatchObject([{ Status: 'SUCCESS', PhysicalResourceId: 'outbox-schema-0123456789abcdef' }])
})

it('the CloudFormation response is attempted up to four times if the connection drops', async () => {
  cloudFormation.cut(2)
  await handler(buildRequest('Create'), context)
  expect(getResponses()).toHaveLength(1)

  cloudFormation.cut(4)
  await expect(handler(buildRequest('Create'), context)).rejects.toThrow('fetch failed')
  expect(getResponses()).toHaveLength(1)
})

it('an invocation from outside CloudFormation runs the migration directly', async () => {
  expect(await handler({}, context)).toBe('migrated')
  await expect(createFailingHandler('no')(undefined, context)).rejects.toThrow('no')
  expect(getResponses()).toEqual([])
})

it("the PausedDestinations attribute is truncated to fit CloudFormation's 4,096-byte response", async () => {
  const run = () => Promise.resolve('\u20ac'.repeat(10_000))

  await createCustomResourceHandler(run, { ...hooks, attributesOf: (result) => ({ PausedDestinations: result! }) })(
    buildRequest('Create'),
    context,
  )

  expect(getResponses()).toMatchObject([{ Data: { PausedDestinations: expect.stringMatching(/^\u20ac+$/) as string } }])
  expect(cloudFormation.received[0]!.bytes).toBeLessThan(4096)
})

it('restoresSettings is true only for a Delete or an Update that rolls back', async () => {
  await handler(buildRequest('Create'), context)
  const { PhysicalResourceId } = getResponses()[0]!
  const update = buildRequest('Update', { PhysicalResourceId, ResourceProperties: { ...properties, Release: 'two' } })
  const events = [
    {},
    buildRequest('Create'),
    update,
    buildRequest('Update', { PhysicalResourceId }),
    buildRequest('Delete'),
  ]

  expect(events.map(restoresSettings)).toEqual([false, false, false, true, true])
})

it("a Delete with a different physical ID does not drop a DataApiUser's database user", async () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('AWS_ENDPOINT_URL', cloudFormation.url)
  vi.stubEnv('OUTBOX_SERVICE_USER', JSON.stringify({ role: 'shop_stock' }))

  await serviceUserHandler(
    buildRequest('Delete', { PhysicalResourceId: 'other', ResourceProperties: { LoginOf: 'arn' } }),
    context,
  )

  expect(getResponses()).toMatchObject([{ Status: 'SUCCESS', PhysicalResourceId: 'other' }])
})
