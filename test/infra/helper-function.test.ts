import {
  Aspects,
  CfnParameter,
  DefaultTokenResolver,
  NestedStack,
  Reference,
  Size,
  StringConcat,
  Tokenization,
} from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { CfnFunction, type Function as LambdaFunction, LayerVersion } from 'aws-cdk-lib/aws-lambda'
import { Construct } from 'constructs'
import { expect, test, vi } from 'vitest'
import { resolveTiming } from '../../lib/props/timing.js'
import { OutboxRelay } from '../../lib/index.js'
import {
  getFunctionEnvironment,
  exampleTemplate,
  otherStack,
  buildOutboxProps,
  resource,
  getResourcesByType,
} from './synthesis.js'

const matchLogicalId = (prefix: string): unknown => expect.stringMatching(`^${prefix}`)
const matchArn = (prefix: string): unknown => ({ 'Fn::GetAtt': [matchLogicalId(prefix), 'Arn'] })
const getFunctionProperties = (template: Template, id: string) =>
  resource(template, 'AWS::Lambda::Function', id).Properties

test('a failed relay invocation goes to both the FailedInvocations queue and the helper function', () => {
  const template = exampleTemplate()
  const relay = resource(template, 'AWS::Lambda::EventInvokeConfig', 'OutboxRelay')

  expect(relay.Properties.DestinationConfig).toEqual({ OnFailure: { Destination: matchArn('OutboxHelperFunction') } })
  expect(relay.DependsOn).toContainEqual(matchLogicalId('OutboxHelperInvokePolicy'))
  expect(getFunctionProperties(template, 'OutboxRelay').DeadLetterConfig).toEqual({
    TargetArn: matchArn('OutboxFailedInvocations'),
  })
})

test('a failed helper invocation goes only to the FailedInvocations queue', () => {
  const template = exampleTemplate()

  expect(resource(template, 'AWS::Lambda::EventInvokeConfig', 'OutboxHelper').Properties.DestinationConfig).toEqual({
    OnFailure: { Destination: matchArn('OutboxFailedInvocations') },
  })
})

test("the relay's helper function defaults to 1,769 MB, which provides a full vCPU", () => {
  const template = exampleTemplate()

  // Lambda allocates one vCPU at 1,769 MB.
  expect(getFunctionProperties(template, 'OutboxHelper').MemorySize).toBe(1769)
})

test.each([
  ['maxHelpers is 0', { relay: { maxHelpers: 0 } }],
  ['the reserved concurrency leaves no room for helpers', { reservedConcurrency: 2 }],
])('every function has 256 MB if %s', (_, changes) => {
  const functions = Object.values(
    getResourcesByType(exampleTemplate({ ...changes, canary: 'on' }), 'AWS::Lambda::Function'),
  )
  expect(functions.map(({ Properties }) => Properties.MemorySize)).toEqual([256, 256, 256, 256, 256, 256])
})

test.each([
  ['uses that parameter when maxHelpers is 0', 0, { Ref: 'Memory' }],
  ['has 1,769 MB when maxHelpers is 1', 1, 1769],
])('if relayMemory is a CloudFormation parameter, the helper function %s', (_, maxHelpers, expected) => {
  const stack = otherStack()
  const relayMemory = Size.mebibytes(new CfnParameter(stack, 'Memory', { type: 'Number' }).valueAsNumber)
  const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { relayMemory, relay: { maxHelpers } }))

  expect(getFunctionProperties(Template.fromStack(stack), `${outbox.node.id}Helper`).MemorySize).toEqual(expected)
})

test("the helper function inherits the relay's settings from CDK props, methods, aspects and overrides", () => {
  const stack = otherStack()
  const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { relayMemory: Size.mebibytes(2048) }))
  const relay = outbox.relayFunction as LambdaFunction
  const layer = 'arn:aws:lambda:eu-central-1:111122223333:layer:certificates:1'
  const VpcConfig = { SubnetIds: ['subnet-1'], SecurityGroupIds: ['sg-1'] }

  relay.addEnvironment('BY_METHOD', '1').addLayers(LayerVersion.fromLayerVersionArn(stack, 'Layer', layer))
  Aspects.of(relay).add({ visit: () => void relay.addEnvironment('BY_ASPECT', '2') })
  const escapeHatch = relay.node.defaultChild as CfnFunction

  // This aspect runs after the outbox is visited and adds another aspect to it.
  Aspects.of(new Construct(stack, 'Later')).add({
    visit() {
      Aspects.of(relay).add({ visit: () => void (escapeHatch.timeout = 200) })
    },
  })
  escapeHatch.addPropertyOverride('Environment.Variables.BY_OVERRIDE', '3')
  escapeHatch.addPropertyOverride('VpcConfig', VpcConfig)

  const template = Template.fromStack(stack)
  const { Role, Timeout, Code, LoggingConfig } = getFunctionProperties(template, 'OutboxRelay')
  const expected = { Role, Timeout, Code, LoggingConfig, VpcConfig, Layers: [layer], MemorySize: 2048 }
  expect(getFunctionProperties(template, 'OutboxHelper')).toMatchObject(expected)

  const { OUTBOX_HELPER_FUNCTION, ...variables } = getFunctionEnvironment(template, 'OutboxRelay')
  expect(OUTBOX_HELPER_FUNCTION).toEqual(matchLogicalId('OutboxHelperFunction'))
  expect(getFunctionEnvironment(template, 'OutboxHelper')).toEqual({
    ...variables,
    BY_METHOD: '1',
    BY_ASPECT: '2',
    BY_OVERRIDE: '3',
  })
})

test("the helper function's environment has no CDK reference to the helper, which CDK 2.280 would reject", () => {
  const stack = otherStack()
  const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))
  Template.fromStack(stack)
  const helper = outbox.node.findChild('Helper').node.findChild('Function').node.defaultChild as CfnFunction
  const resolver = new DefaultTokenResolver(new StringConcat())
  const resolveToken = vi.spyOn(resolver, 'resolveToken')

  Tokenization.resolve(helper.environment, { scope: helper, resolver, preparing: true })

  const references = resolveToken.mock.calls.map(([token]) => token).filter((token) => Reference.isReference(token))
  const targets = references.map(({ target }) => target.node.path)
  expect(targets).toContain('shop/Outbox/Users/Relay/Resource')
  expect(targets).not.toContain(helper.node.path)
})

test("a copy of the relay's environment in a nested stack can refer to the helper function", () => {
  const stack = otherStack()
  const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))
  const { environment, role } = outbox.relayFunction.node.defaultChild as CfnFunction
  const nested = new NestedStack(stack, 'Nested')
  new CfnFunction(nested, 'Copy', { code: { zipFile: '' }, role, environment })

  const template = Template.fromStack(nested)

  const parameters = Object.keys(template.findParameters('*')).map((Ref) => ({ Ref }))
  expect(parameters).toContainEqual(getFunctionEnvironment(template, 'Copy')['OUTBOX_HELPER_FUNCTION'])
})

test.each([
  ['4 by default', {}, 4],
  ['0 with a reserved concurrency of 2', { reservedConcurrency: 2 }, 0],
  ['1 with two relays and a reserved concurrency of 5', { reservedConcurrency: 5, relays: 2 }, 1],
  ['4 with a reserved concurrency of 100', { reservedConcurrency: 100 }, 4],
  ['used as specified regardless of the reserved concurrency', { reservedConcurrency: 2, relay: { maxHelpers: 8 } }, 8],
])('maxHelpers is %s', (_, props, helpers) => {
  expect(resolveTiming(buildOutboxProps(otherStack(), props)).tuning.maxHelpers).toBe(helpers)
})
