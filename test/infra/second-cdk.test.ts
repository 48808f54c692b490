// A linked construct library loads the package with its own copy of the CDK, while the app creates the resources.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Role } from 'aws-cdk-lib/aws-iam'
import { Topic, TopicPolicy } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { afterAll, describe, expect, it } from 'vitest'
import { loadLibraries } from '../rigs/hosting/libraries.js'
import { createExistingApp } from './existing-app.js'
import { buildOutboxProps, getWarningIds, otherStack, policyStatements } from './synthesis.js'

const scratchFolder = mkdtempSync(path.join(tmpdir(), 'outbox-second-cdk-'))
afterAll(() => rmSync(scratchFolder, { recursive: true, force: true }))
const libraries = await loadLibraries(path.resolve('.'), scratchFolder)

describe.each(['main', 'secondCdk'] as const)('with the %s copy of the package', (copy) => {
  const { OutboxRelay } = libraries[copy]

  it.each([
    { Destination: Queue, type: 'AWS::SQS::QueuePolicy', action: 'sqs:SendMessage' },
    { Destination: Topic, type: 'AWS::SNS::TopicPolicy', action: 'sns:Publish' },
  ])('the existing $type of a destination in another account allows the relay', ({ Destination, type, action }) => {
    const stack = otherStack()
    const remoteStack = new Stack(stack.node.root, 'remote', { env: { account: '333344445555', region: stack.region } })
    const props = { enforceSSL: true, queueName: 'billing', topicName: 'billing' }
    const billing = new Destination(remoteStack, 'Billing', props)
    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { destinations: { billing } }))

    const statements = policyStatements(Template.fromStack(remoteStack), type)

    const relayStatement = statements.find((statement) => JSON.stringify(statement).includes('aws:PrincipalTag'))
    expect([relayStatement?.Action].flat()).toContain(action)
    expect(getWarningIds(stack)).not.toContain('crossAccountPolicy')
  })

  it("CloudWatch is added to another construct library's subclass of TopicPolicy", () => {
    class CompanyPolicy extends TopicPolicy {}
    Object.defineProperty(CompanyPolicy, 'PROPERTY_INJECTION_ID', { value: 'company.CompanyPolicy' })
    Object.defineProperty(CompanyPolicy, Symbol.for('jsii.rtti'), { value: { fqn: 'company.CompanyPolicy' } })
    const stack = otherStack()
    const topic = new Topic(stack, 'Alarms')
    new CompanyPolicy(stack, 'Policy', { topics: [topic], enforceSSL: true })
    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { alarms: { topic } }))

    const statements = policyStatements(Template.fromStack(stack), 'AWS::SNS::TopicPolicy')

    expect(statements).toContainEqual(expect.objectContaining({ Principal: { Service: 'cloudwatch.amazonaws.com' } }))
  })

  it.each([
    { mutable: true, hasWarning: false },
    { mutable: false, hasWarning: true },
  ])(
    "a proxy's imported role causes a warning only if it's immutable (mutable: $mutable)",
    ({ mutable, hasWarning }) => {
      const { stack, vpc, cluster, bus } = createExistingApp()
      const role = Role.fromRoleArn(stack, 'Role', 'arn:aws:iam::111122223333:role/proxy', { mutable })
      const proxy = cluster.addProxy('Proxy', { vpc, role, secrets: [cluster.secret!] })

      new OutboxRelay(stack, 'Outbox', { cluster, proxy, connection: 'direct', destinations: { bus } })

      expect(getWarningIds(stack).includes('proxyNeedsSecrets')).toBe(hasWarning)
    },
  )
})
