// Synthesizes the tutorial's stacks and compares them with its text.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { App, Stack } from 'aws-cdk-lib'
import { Capture, Match, Template } from 'aws-cdk-lib/assertions'
import { expect, it, vi } from 'vitest'
import { getWarningIds, temporaryApp } from './synthesis.js'

vi.mock('aurora-outbox-relay/cdk', () => import('../../lib/index.js'))
vi.mock('aurora-outbox-relay/data-api', () => import('../../src/client/drivers/data-api.js'))

interface QueueProperties {
  readonly RedrivePolicy: { readonly maxReceiveCount: number }
  readonly VisibilityTimeout: number
}

type StackClass = new (app: App, id: string, shop?: Stack) => Stack

// Avoid static imports because the example is a separate TypeScript project.
const folder = path.resolve('examples/serverless/lib')
const { ShopStack } = (await import(`${folder}/shop-stack.ts`)) as { ShopStack: StackClass }
const { WarehouseStack } = (await import(`${folder}/warehouse-stack.ts`)) as { WarehouseStack: StackClass }

const tutorial = readFileSync('docs/start/tutorial.md', 'utf8')
const readme = readFileSync('examples/serverless/README.md', 'utf8')

const app = temporaryApp()
app.node.setContext('aws:cdk:bundling-stacks', [])
const shop = new ShopStack(app, 'Shop')
const warehouse = new WarehouseStack(app, 'Warehouse', shop)

/** Returns the retry settings of the stack's only consumer queue. */
function getRetries(stack: Stack): { readonly attempts: number; readonly delayMinutes: number } {
  const hasRedrivePolicy = { Properties: { RedrivePolicy: Match.anyValue() } }
  const queues = Object.values(Template.fromStack(stack).findResources('AWS::SQS::Queue', hasRedrivePolicy))
  expect(queues).toHaveLength(1)

  const { RedrivePolicy, VisibilityTimeout } = queues[0]!.Properties as QueueProperties
  return { attempts: RedrivePolicy.maxReceiveCount, delayMinutes: VisibilityTimeout / 60 }
}

it("the tutorial states the stock consumer's attempts and the time until its dead letter", () => {
  const { attempts, delayMinutes } = getRetries(shop)

  expect(tutorial).toContain(`fails ${attempts} times, ${delayMinutes} minutes apart`)
  // SQS moves the message only after the last attempt's visibility timeout.
  expect(tutorial).toContain(`After about ${attempts * delayMinutes} minutes`)
})

it("the example's README states the time until the warehouse consumer's last attempt", () => {
  const { attempts, delayMinutes } = getRetries(warehouse)

  const retryHours = ((attempts - 1) * delayMinutes) / 60
  expect(readme).toContain(`gives you ${retryHours} hours`)
})

it("the tutorial's missedAfter outlasts the stock consumer's retries", () => {
  const declaration = new Capture()
  const Variables = { OUTBOX_EXPECTED_CONSUMERS: declaration }
  Template.fromStack(shop).hasResourceProperties('AWS::Lambda::Function', { Environment: { Variables } })
  const { afterSeconds } = JSON.parse(declaration.asString()) as { afterSeconds: number }

  const { attempts, delayMinutes } = getRetries(shop)
  expect(afterSeconds).toBeGreaterThan(attempts * delayMinutes * 60)
})

it("the tutorial's stacks have no warnings", () => {
  app.synth()

  expect(getWarningIds(shop)).toEqual([])
  expect(getWarningIds(warehouse)).toEqual([])
})
