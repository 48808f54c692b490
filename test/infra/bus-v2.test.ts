import { readFileSync } from 'node:fs'
import { runInNewContext } from 'node:vm'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { CfnEventBus, CfnSubscriber } from 'aws-cdk-lib/aws-eventsv2'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { expect, it } from 'vitest'
import { OutboxDestination, OutboxRelay } from '../../lib/index.js'
import { isolatedVpc, lintedTemplate, findNatMessage, findRoleStatements } from './network-support.js'
import {
  getFunctionEnvironment,
  catchExampleError,
  exampleTemplate,
  otherStack,
  buildOutboxProps,
  getWarningIds,
} from './synthesis.js'
import { findCodeBlocks, getExample } from '../support/manual/code-blocks.js'

const guide = readFileSync('docs/guide/custom-event-bus.md', 'utf8')
const { destinations } = JSON.parse(findCodeBlocks(guide, 'json')[0]!) as {
  destinations: { bus: { eventBusArn: string } }
}
const configured = destinations.bus
const { eventBusArn } = configured

it("the relay's EventBridge and KMS permissions for an eventbridgev2 destination are limited to that bus", () => {
  const keyArn = 'arn:aws:kms:eu-central-1:111122223333:key/bus'
  const template = exampleTemplate({
    destinations: { bus: { ...configured, keyArn, format: 'raw' } },
    routes: undefined,
  })
  expect(findRoleStatements(template, 'OutboxRelay', 'event-busv2')).toEqual([
    { Effect: 'Allow', Action: ['events:PutEvents', 'events:DescribeEventBus'], Resource: eventBusArn },
    {
      Effect: 'Allow',
      Action: 'kms:Decrypt',
      Resource: keyArn,
      Condition: {
        StringEquals: {
          'kms:ViaService': 'events.eu-central-1.amazonaws.com',
          'kms:EncryptionContext:aws:events:event-busv2:arn': eventBusArn,
        },
      },
    },
  ])

  const settings = JSON.parse(
    getFunctionEnvironment(template, 'OutboxRelayFunction')['OUTBOX_DESTINATIONS']!,
  ) as unknown
  expect(settings).toEqual({ bus: { type: 'eventbridgev2', eventBusArn, format: 'raw' } })
})

it('the example in custom-event-bus.md synthesizes with notices about the VPC endpoint and the canary', () => {
  const stack = otherStack()
  const bus = new CfnEventBus(stack, 'Orders', { name: 'orders' })
  const vpc = isolatedVpc(stack)
  const outbox = new OutboxRelay(
    stack,
    'Outbox',
    buildOutboxProps(stack, { destinations: { bus }, canary: 'on', vpc, vpcSubnets: { subnets: vpc.isolatedSubnets } }),
  )
  const exampleGlobals = {
    CfnSubscriber,
    stack,
    bus,
    queue: new Queue(stack, 'Queue', { fifo: true }),
    deadLetters: new Queue(stack, 'DeadLetters'),
    role: new Role(stack, 'Role', { assumedBy: new ServicePrincipal('events.amazonaws.com') }),
  }
  runInNewContext(getExample(guide, 'subscriber'), exampleGlobals)

  const template = lintedTemplate(stack, 'bus-v2')

  template.hasResourceProperties('AWS::EventsV2::Subscriber', { Type: 'FIFO', OnFailureConfiguration: { Arn: {} } })
  expect(findRoleStatements(template, 'OutboxRelay', 'events:')).toMatchObject([{ Resource: { Ref: 'Orders' } }])
  expect(findNatMessage(stack)).toMatch(/endpoints for eventsv2, /)
  expect(outbox.canaryFunction).toBeUndefined()
  expect(getWarningIds(stack)).toContain('canaryBusV2')
})

function createEncryptedBus(stack = otherStack()): CfnEventBus {
  return new CfnEventBus(stack, 'Bus', {
    name: 'orders',
    encryptionConfiguration: { kmsKeyIdentifier: 'alias/bus' },
  })
}

it('OutboxDestination.eventBus rejects a Custom Event Bus and suggests eventBusV2', () => {
  const stack = otherStack()
  const encrypted = createEncryptedBus(stack)

  for (const [index, arn] of [eventBusArn, encrypted.attrEventBusArn].entries()) {
    expect(() => OutboxDestination.eventBus(EventBus.fromEventBusArn(stack, `Imported${index}`, arn))).toThrow(
      /eventBusV2$/,
    )
  }
})

it('OutboxDestination.eventBusV2 rejects a classic bus and suggests eventBus', () => {
  const classic = new EventBus(otherStack(), 'Classic')

  for (const bus of [classic, 'arn:aws:events:eu-central-1:111122223333:event-bus/orders']) {
    expect(() => OutboxDestination.eventBusV2(bus)).toThrow(/Use OutboxDestination.eventBus$/)
  }
})

it('OutboxDestination.eventBusV2 rejects an encrypted bus if the key option is missing', () => {
  const encrypted = createEncryptedBus()

  expect(() => OutboxDestination.eventBusV2(encrypted)).toThrow('OutboxDestination.eventBusV2.key is missing')
})

it('OutboxDestination.eventBusV2 rejects an undefined bus', () => {
  expect(() => OutboxDestination.eventBusV2(undefined as never)).toThrow('expects a CfnEventBus')
})

it('an eventbridgev2 destination in another region is rejected', () => {
  const bus = { ...configured, eventBusArn: eventBusArn.replace('eu-central-1', 'us-east-1') }
  expect(String(catchExampleError({ destinations: { bus }, routes: undefined }))).toContain('us-east-1')
})
