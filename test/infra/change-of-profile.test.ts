import { Annotations, NestedStack, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { describe, expect, it } from 'vitest'
import type { Profile } from '../../src/config/settings.js'
import { DataApiUser, OutboxRelay } from '../../lib/index.js'
import { otherStack, buildOutboxProps, getWarningIds } from './synthesis.js'

function addFunction(scope: Stack): LambdaFunction {
  const code = Code.fromInline('exports.handler = () => {}')
  return new LambdaFunction(scope, 'Orders', { runtime: Runtime.NODEJS_26_X, handler: 'index.handler', code })
}

describe('the warning that no service invokes the relay', () => {
  it.each([
    ['appears by default with the on-demand profile', 'on-demand', 'does nothing', true],
    ['does not appear if the app calls grantWrite', 'on-demand', 'calls grantWrite', false],
    ['does not appear if the app acknowledges it', 'on-demand', 'acknowledges it', false],
    ['does not appear with the drain profile', 'drain', 'does nothing', false],
  ] as const)('%s', (_, profile, step, isWarned) => {
    const stack = otherStack()
    const props = buildOutboxProps(stack, { profile })
    const outbox = new OutboxRelay(stack, 'Outbox', props)
    const { secret } = new DataApiUser(stack, 'User', { cluster: props.cluster, role: 'shop_orders' })
    if (step === 'calls grantWrite') {
      outbox.grantWrite(addFunction(stack), secret)
    }
    if (step === 'acknowledges it') {
      Annotations.of(outbox).acknowledgeWarning('aurora-outbox-relay:nothingRings')
    }

    Template.fromStack(stack)

    expect(getWarningIds(stack).includes('nothingRings')).toBe(isWarned)
  })
})

it('grantWrite accepts a function wrapper that is not a construct', () => {
  const stack = otherStack()
  const props = buildOutboxProps(stack, { profile: 'on-demand' })
  const { secret } = new DataApiUser(stack, 'User', { cluster: props.cluster, role: 'shop_orders' })
  const service = addFunction(stack)
  const wrapper = { grantPrincipal: service.grantPrincipal, addEnvironment: service.addEnvironment.bind(service) }

  new OutboxRelay(stack, 'Outbox', props).grantWrite(wrapper, secret)

  const Environment = { Variables: { OUTBOX_RING_AFTER_COMMIT: 'on' } }

  expect(
    Object.keys(Template.fromStack(stack).findResources('AWS::Lambda::Function', { Properties: { Environment } })),
  ).toHaveLength(1)
})

type Nested = 'nothing' | 'the outbox' | 'the service'

/** Returns the outbox stack's exports and the service stack's imports. */
function synthesize(profile: Profile, nested: Nested) {
  const shop = otherStack()
  const billing = new Stack(shop.node.root, 'billing', { env: { account: shop.account, region: shop.region } })
  const outboxStack = nested === 'the outbox' ? new NestedStack(shop, 'Events') : shop
  const serviceStack = nested === 'the service' ? new NestedStack(billing, 'Service') : billing

  const props = buildOutboxProps(outboxStack, { profile })
  const service = addFunction(serviceStack)
  const user = new DataApiUser(serviceStack, 'User', { cluster: props.cluster, role: 'billing' })
  user.attachTo(service)
  new OutboxRelay(outboxStack, 'Outbox', props).grantWrite(service, user.secret)

  const outputs = Object.values(Template.fromStack(shop).findOutputs('*')) as { Export?: { Name: string } }[]
  const imports = JSON.stringify(Template.fromStack(serviceStack)).match(/(?<="Fn::ImportValue":")[^"]+/g)
  return { exports: outputs.flatMap((output) => output.Export?.Name ?? []), imports: [...new Set(imports)].sort() }
}

/**
 * The exports that a service imports from a 0.6.0 outbox with the `on-demand` profile. With other profiles, it only
 * imports the first.
 */
const released = {
  flat: [
    'shop:ExportsOutputFnGetAttOutboxRelayFunctionC944674BArnFF6A39FD',
    'shop:ExportsOutputRefOutboxRelayFunctionC944674B7EC313B5',
  ],
  nested: ['Arn998F4A83', 'Ref2CA90A69'].map(
    (ending) =>
      `shop:ExportsOutputFnGetAttEventsNestedStackEventsNestedStackResourceB0DC4B0DOutputsshopEventsOutboxRelayFunction4C4871D5${ending}`,
  ),
}

it.each([
  ['nothing', released.flat],
  ['the service', released.flat],
  ['the outbox', released.nested],
] as const)(
  'changing the profile or upgrading from 0.6.0 keeps the stack exports that a service imports (%s is nested)',
  (nested, releasedExports) => {
    const apps = (['on-demand', 'drain', 'continuous'] as const).map((profile) => synthesize(profile, nested))
    const inUse = [...releasedExports, ...apps.flatMap(({ imports }) => imports)]

    expect(apps.map(({ imports }) => imports.length)).toEqual([2, 1, 1])
    for (const { exports } of apps) {
      expect(inUse.filter((name) => !exports.includes(name))).toEqual([])
    }
  },
)
