import { Aws, Fn, NestedStack, Stack, Stage, type StackProps } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { Construct } from 'constructs'
import { describe, expect, it } from 'vitest'
import { type OutboxCluster, OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { createExistingApp } from './existing-app.js'
import { isolatedVpc } from './network-support.js'
import {
  getFunctionEnvironment,
  otherStack,
  buildOutboxProps,
  getResourcesByType,
  temporaryApp,
  getWarningIds,
} from './synthesis.js'

/** Adds an outbox with a separate secret and bus to the stack. */
const addOutbox = (stack: Stack, id: string, changes: Partial<OutboxRelayProps> = {}): OutboxRelay =>
  new OutboxRelay(stack, id, buildOutboxProps(stack, changes, id))

describe('two outboxes in one app', () => {
  it('get separate names, metrics and database users, derived from their construct paths', () => {
    const stack = otherStack()
    const names = [addOutbox(stack, 'Orders'), addOutbox(stack, 'Billing', { schema: 'billing' })].map(
      (outbox) => outbox.installation,
    )
    expect(names).toEqual(['shop_orders', 'shop_billing'])

    const template = Template.fromStack(stack)
    const users = Object.values(getResourcesByType(template, 'AWS::SecretsManager::Secret')).map(
      ({ Properties }) =>
        (Properties.GenerateSecretString as { readonly SecretStringTemplate: string }).SecretStringTemplate,
    )
    // Each outbox has a relay, cleanup and monitor user.
    expect(new Set(users).size).toBe(6)

    const services = Object.values(getResourcesByType(template, 'AWS::CloudWatch::Alarm')).map(({ Properties }) =>
      JSON.stringify(Properties.Dimensions ?? Properties.Metrics),
    )
    for (const name of names) {
      expect(services.some((dimensions) => dimensions.includes(`"${name}"`))).toBe(true)
    }
    expect(getFunctionEnvironment(template, 'BillingRelayFunction')).toMatchObject({ OUTBOX_SCHEMA: 'billing' })
  })

  it('cannot share a schema in the same database', () => {
    const stack = otherStack()
    addOutbox(stack, 'Orders')

    expect(() => addOutbox(stack, 'Billing')).toThrow(
      'schema is "outbox" for shop/Billing, which conflicts with shop/Orders in the same database ("shop"). ' +
        'Use a separate schema, such as schema: "shop_billing"',
    )
    addOutbox(stack, 'Invoices', {
      cluster: { ...(buildOutboxProps(stack, {}, 'Other').cluster as OutboxCluster), database: 'invoices' },
    })
  })

  it('cannot share an installation name', () => {
    const stack = otherStack()
    addOutbox(stack, 'Orders', { installation: 'shop' })

    expect(() => addOutbox(stack, 'Billing', { installation: 'shop', schema: 'billing' })).toThrow(
      'installation is "shop" for shop/Billing, but shop/Orders already uses that name. ' +
        'Metrics and database users are named after it, so choose a unique name, such as installation: "billing"',
    )
  })

  it('can share an installation name if they are in different accounts', () => {
    const app = temporaryApp()
    const names = ['111122223333', '444455556666'].map((account) => {
      const stack = new Stack(app, `shop-${account}`, { env: { account, region: 'eu-central-1' } })
      const clusterArn = `arn:aws:rds:eu-central-1:${account}:cluster:shop`
      const cluster = { ...(buildOutboxProps(stack, {}).cluster as OutboxCluster), clusterArn }
      return addOutbox(stack, 'Orders', { installation: 'orders', cluster }).installation
    })

    expect(names).toEqual(['orders', 'orders'])
  })
})

describe('two outboxes in the same schema', () => {
  const TWO_ACCOUNTS = ['111122223333', '444455556666']
  const ONE_ACCOUNT = ['111122223333', '111122223333']

  /** Returns the outcome of connecting a stack in each account to the same cluster ARN or host. */
  function connectStacks(accounts: readonly string[], { clusterArn, host }: { clusterArn?: string; host?: string }) {
    const app = temporaryApp()
    try {
      const warnings = accounts.flatMap((account, index) => {
        const stack = new Stack(app, `shop${index}`, { env: { account, region: 'eu-central-1' } })
        const { secret } = buildOutboxProps(stack, {}).cluster as OutboxCluster
        const endpoint = { engine: 'postgres', host: host ?? `db${index}.example.com` }
        const cluster = { clusterArn, endpoint, secret, database: 'shop' } as never
        addOutbox(stack, 'Outbox', { cluster, connection: 'direct', vpc: isolatedVpc(stack) })
        return getWarningIds(stack)
      })
      return warnings.includes('schemaMayCollide') ? 'a warning' : 'no message'
    } catch (error) {
      expect(String(error)).toContain('conflicts with')
      return 'an error'
    }
  }

  const buildArn = (partition: string, account: string) => `arn:${partition}:rds:eu-central-1:${account}:cluster:shop`

  it.each<[string, string, () => { clusterArn?: string; host?: string }]>([
    ['no message', 'an exported ARN', () => ({ clusterArn: Fn.importValue('ClusterArn') })],
    ['no message', 'an exported host name', () => ({ host: Fn.importValue('Host') })],
    ['no message', "an ARN with each stack's account", () => ({ clusterArn: buildArn('aws', Aws.ACCOUNT_ID) })],
    ['a warning', 'a literal host name', () => ({ host: 'db.internal.example.com' })],
    ['an error', 'a literal ARN', () => ({ clusterArn: buildArn('aws', '111122223333') })],
    ['an error', 'an ARN with a partition token', () => ({ clusterArn: buildArn(Aws.PARTITION, '111122223333') })],
    ['an error', "a cluster construct's ARN", () => ({ clusterArn: createExistingApp().cluster.clusterArn })],
    ['an error', "a cluster construct's host", () => ({ host: createExistingApp().cluster.clusterEndpoint.hostname })],
  ])('get %s in two accounts and an error in one if they share %s', (outcome, _, getAddress) => {
    const address = getAddress()

    expect(connectStacks(TWO_ACCOUNTS, address)).toBe(outcome)
    expect(connectStacks(ONE_ACCOUNT, address)).toBe('an error')
  })
})

describe('the installation name', () => {
  it('defaults to a unique SQL identifier, even for long construct paths with the same prefix', () => {
    const stack = otherStack()
    const long = 'Events-Of-The-Warehouse-And-All-Of-Its-Many-Departments'
    const names = [`${long}-One`, `${long}-Two`].map(
      (id, index) => addOutbox(stack, id, { schema: `schema_${index}` }).installation,
    )

    for (const name of names) {
      expect(name).toMatch(/^shop_events_o_[a-z0-9]{8}$/)
    }
    expect(names[0]).not.toBe(names[1])
  })

  const env = { account: '111122223333', region: 'eu-central-1' }
  const createStack = (id: string, props?: StackProps) => new Stack(temporaryApp(), id, { env, ...props })

  it.each<[stack: string, make: () => Stack, installation: string | undefined, isShared: boolean]>([
    [
      'no name collision warning for the default name if the stack is named after its construct ID',
      () => createStack('ShopStaging'),
      undefined,
      false,
    ],
    [
      'no name collision warning for the default name if the stack is in a CDK Stage',
      () => new Stack(new Stage(temporaryApp(), 'Staging', { env }), 'Shop'),
      undefined,
      false,
    ],
    [
      'a name collision warning for the default name if the stack has an explicit stackName',
      () => createStack('Shop', { stackName: 'shop-blue' }),
      undefined,
      true,
    ],
    [
      'a name collision warning for the default name if the parent stack has an explicit stackName',
      () => new NestedStack(createStack('Shop', { stackName: 'shop-blue' }), 'Events'),
      undefined,
      true,
    ],
    [
      'a name collision warning for "shop", which omits the stage of the stack ShopStaging',
      () => createStack('ShopStaging'),
      'shop',
      true,
    ],
    [
      'no name collision warning for "shop_prod", which includes the stage of the stack shop-prod',
      () => createStack('Shop', { stackName: 'shop-prod' }),
      'shop_prod',
      false,
    ],
    [
      'no name collision warning for "shop" if the stack name contains no stage',
      () => createStack('Products'),
      'shop',
      false,
    ],
  ])('synthesis emits %s', (_, buildStack, installation, isShared) => {
    const stack = buildStack()
    addOutbox(stack, 'Outbox', installation === undefined ? {} : { installation })

    expect(getWarningIds(stack).includes('installationSharedByStages')).toBe(isShared)
  })

  it.each([
    { path: 'Pipeline/Prod/Shop', stackName: undefined, isShared: false },
    { path: 'Pipeline/Prod/Shop', stackName: 'shop-prod', isShared: false },
    { path: 'OrdersPipeline/Prod/OrderStack', stackName: undefined, isShared: false },
    { path: 'Prod/backend/shop', stackName: undefined, isShared: false },
    { path: 'OrderService', stackName: 'orderservice', isShared: false },
    { path: 'ShopProd', stackName: 'shop-prod', isShared: false },
    { path: 'ShopProd', stackName: 'shop-prod-blue', isShared: true },
    { path: 'Products', stackName: 'products-prod', isShared: true },
    { path: 'DevPortal', stackName: 'dev-portal-dev', isShared: true },
    { path: 'Shop', stackName: 'shop-pr-12', isShared: true },
    { path: 'backend/Shop', stackName: 'shop20270104', isShared: true },
  ])('is shared by stages: $isShared, for the stack $path named $stackName', ({ path, stackName, isShared }) => {
    const ids = path.split('/')
    let scope: Construct = temporaryApp()
    for (const id of ids.slice(0, -1)) {
      const Scope = { Pipeline: Stack, OrdersPipeline: Stack, Prod: Stage }[id] ?? Construct
      scope = new Scope(scope, id)
    }
    const stack = new Stack(scope, ids.at(-1), { env, stackName })

    addOutbox(stack, 'Outbox')

    expect(getWarningIds(stack).includes('installationSharedByStages')).toBe(isShared)
  })

  it('can only change in a takeover if source is set', () => {
    expect(() => addOutbox(otherStack(), 'Outbox', { takeOverFrom: 'orders' })).toThrow(
      /^source is missing, but a takeover requires it .* which is "orders" if/,
    )
    expect(() => addOutbox(otherStack(), 'Outbox', { takeOverFrom: 'orders', source: 'orders' })).not.toThrow()
  })

  it('can be confirmed using takeOverFrom without source', () => {
    expect(() => addOutbox(otherStack(), 'Outbox', { takeOverFrom: 'shop_outbox' })).not.toThrow()
  })

  it('is reported as the default message source unless source is set', () => {
    const getInfoMessages = (changes: Partial<OutboxRelayProps>) => {
      const stack = otherStack()
      const { node } = addOutbox(stack, 'Outbox', { destinations: { orders: new Queue(stack, 'Queue') }, ...changes })
      return node.metadata.filter(({ type }) => type === 'aws:cdk:info').map(({ data }) => data as unknown)
    }

    expect(getInfoMessages({})).toEqual([
      'Messages will have the CloudEvents source "shop_outbox". Set source to change it',
    ])
    expect(getInfoMessages({ source: 'com.example.shop' })).toEqual([])
  })
})
