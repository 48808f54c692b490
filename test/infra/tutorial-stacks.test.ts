// Synthesizes the tutorial's stacks and compares them with its text.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { App, Stack } from 'aws-cdk-lib'
import { Match, Template } from 'aws-cdk-lib/assertions'
import { expect, it, vi } from 'vitest'
import { getWarningIds, temporaryApp } from './synthesis.js'

vi.mock('aurora-outbox-relay/cdk', () => import('../../lib/index.js'))
vi.mock('aurora-outbox-relay/data-api', () => import('../../src/client/drivers/data-api.js'))

interface QueueProperties {
  readonly RedrivePolicy: { readonly maxReceiveCount: number }
  readonly VisibilityTimeout: number
}

type AddStacks = (app: App) => Record<'shop' | 'warehouse', Stack>

// Avoid a static import because the example is a separate TypeScript project.
const { addStacks } = (await import(path.resolve('examples/serverless/lib/stacks.ts'))) as { addStacks: AddStacks }

const app = temporaryApp()
app.node.setContext('aws:cdk:bundling-stacks', [])
const { shop, warehouse } = addStacks(app)
const template = Template.fromStack(shop)

/** Returns the time from a consumer's first attempt to its last. */
function getRetryHours(consumer: string): number {
  const queues = template.findResources('AWS::SQS::Queue', { Properties: { RedrivePolicy: Match.anyValue() } })
  const [, queue] = Object.entries(queues).find(([id]) => id.includes(consumer))!

  const { RedrivePolicy, VisibilityTimeout } = queue['Properties'] as QueueProperties
  return ((RedrivePolicy.maxReceiveCount - 1) * VisibilityTimeout) / 3600
}

it.each([
  ['docs/reference/constructs.md', 'stock'],
  ['examples/serverless/README.md', 'warehouse'],
])('%s states how long the %s consumer retries', (page, consumer) => {
  expect(readFileSync(page, 'utf8')).toContain(` ${getRetryHours(consumer)} hours`)
})

it("the tutorial's outbox checks both consumers for missed events", () => {
  const consumers = { stock: ['OrderPlaced'], warehouse: ['OrderPlaced'] }
  const Variables = { OUTBOX_EXPECTED_CONSUMERS: Match.serializedJson(Match.objectLike({ consumers })) }

  template.hasResourceProperties('AWS::Lambda::Function', { Environment: { Variables } })
})

it("the tutorial's stacks have no warnings", () => {
  app.synth()

  expect(getWarningIds(shop)).toEqual([])
  expect(getWarningIds(warehouse)).toEqual([])
})
