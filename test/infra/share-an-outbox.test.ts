// Synthesizes the owner's app and the other team's app from the code in share-an-outbox.md.
import { Duration, Fn, type Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { ManagedPolicy } from 'aws-cdk-lib/aws-iam'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { describe, expect, it } from 'vitest'
import { ConsumerQueue, DataApiUser, OutboxRelay } from '../../lib/index.js'
import { readCodeBlocks } from '../support/manual/code-blocks.js'
import { runExample } from '../support/manual/run-example.js'
import { buildOutboxProps, getWarningIds, otherStack, policyStatements, resource } from './synthesis.js'

const blocks = readCodeBlocks('docs/guide/share-an-outbox.md', 'ts')
const [createUser, connect, invokeRelay, consume, useOwnDatabase] = blocks

async function synthesize(stack: Stack, steps: (string | undefined)[], variables: object): Promise<Template> {
  const imports = { ConsumerQueue, DataApiUser, Duration, EventBus, Fn, ManagedPolicy }
  await runExample(steps.join('\n').replaceAll(/\bthis\b/g, 'stack'), { ...imports, ...variables, stack })
  return Template.fromStack(stack)
}

async function synthesizeOwner(profile: 'continuous' | 'on-demand') {
  const stack = otherStack()
  const bus = new EventBus(stack, 'Orders')
  const props = buildOutboxProps(stack, { profile, source: 'shop.orders', destinations: { bus } })
  const outbox = new OutboxRelay(stack, 'Outbox', props)
  const template = await synthesize(stack, [createUser], { bus, outbox, cluster: props.cluster })

  const outputs = Object.values(template.findOutputs('*')) as { Export?: { Name: string }; Value: unknown }[]
  const exports = new Map(outputs.flatMap(({ Export, Value }) => (Export === undefined ? [] : [[Export.Name, Value]])))
  return { stack, outbox, template, exports }
}

async function synthesizeTeam(steps: (string | undefined)[]) {
  const stack = otherStack()
  const code = Code.fromInline('//')
  const invoices = new LambdaFunction(stack, 'Handler', { runtime: Runtime.NODEJS_26_X, handler: 'a.b', code })
  const { cluster } = buildOutboxProps(stack, {}, 'Own')
  const template = await synthesize(stack, steps, { invoices, cluster, alarmTopic: new Topic(stack, 'Alarms') })

  const imports = new Set(JSON.stringify(template).match(/(?<="Fn::ImportValue":")[^"]+/g))
  return { stack, template, imports }
}

/** Replaces each import with the exported value, as CloudFormation does. */
function resolveImports(template: Template, exports: ReadonlyMap<string, unknown>): Template {
  const json = JSON.stringify(template).replaceAll(/\{"Fn::ImportValue":"(.+?)"\}/g, (_, name: string) =>
    JSON.stringify(exports.get(name) ?? null),
  )
  return Template.fromString(json, { skipCyclicalDependenciesCheck: true })
}

const getVariables = (template: Template) =>
  (resource(template, 'AWS::Lambda::Function', 'Handler').Properties.Environment as { Variables: object }).Variables
const referenceTo = (idPrefix: string) => ({ Ref: expect.stringMatching(`^${idPrefix}`) as unknown })

describe.each([
  ['continuous', []],
  ['on-demand', ['writerMustRing']],
] as const)('an outbox with the %s profile that is shared with another app', async (profile, warnings) => {
  const owner = await synthesizeOwner(profile)
  const team = await synthesizeTeam([connect, invokeRelay, consume])
  const deployed = resolveImports(team.template, owner.exports)
  const clusterArn = 'arn:aws:rds:eu-central-1:111122223333:cluster:shop'
  const userSecret = referenceTo('BillingUserbillinginvoicesSecret')

  it('exports exactly what the team imports', () => {
    expect(team.imports).toEqual(new Set(owner.exports.keys()))
  })

  it("connects the team's function to the owner's cluster, user, relay and bus", () => {
    expect(getVariables(deployed)).toMatchObject({
      OUTBOX_CLUSTER_ARN: clusterArn,
      OUTBOX_DATABASE: 'shop',
      OUTBOX_SECRET_ARN: userSecret,
      OUTBOX_RELAY_FUNCTION: referenceTo('OutboxRelayFunction'),
      OUTBOX_RING_AFTER_COMMIT: 'on',
    })
    expect(resource(deployed, 'AWS::Events::Rule', '').Properties).toMatchObject({
      EventBusName: referenceTo('Orders'),
      EventPattern: { source: ['shop.orders'] },
    })
  })

  it("gives the team's function access to only the cluster, its own secret and the relay", () => {
    const { ManagedPolicyArns } = resource(deployed, 'AWS::IAM::Role', 'Handler').Properties
    const resources = policyStatements(owner.template, 'AWS::IAM::ManagedPolicy').map(({ Resource }) => Resource)

    expect(ManagedPolicyArns).toContainEqual(referenceTo('BillingPolicy'))
    expect(resources).toEqual([clusterArn, userSecret, owner.stack.resolve(owner.outbox.relayFunction.functionArn)])
  })

  it('causes only the warnings that the guide mentions', () => {
    expect(getWarningIds(owner.stack)).toEqual(warnings)
    expect(getWarningIds(team.stack)).toEqual([])
  })
})

it("a consumer with its own database imports nothing from the owner's app", async () => {
  const { template, imports } = await synthesizeTeam([consume?.replace("shared('bus')", "'orders'"), useOwnDatabase])

  expect([...imports]).toEqual([])
  expect(getVariables(template)).toMatchObject({ OUTBOX_SECRET_ARN: referenceTo('InvoicesUser') })
  expect(resource(template, 'AWS::Events::Rule', '').Properties.EventBusName).toBe('orders')
})
