import { App } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { expect, test } from 'vitest'
import { ShopStack } from '../lib/shop-stack.js'
import * as events from '../src/events.js'

// This context skips the bundling of the functions.
const app = new App({ context: { 'aws:cdk:bundling-stacks': [] } })
const template = Template.fromStack(new ShopStack(app, 'Shop'))

test("only the two migrations can read the master's secret", () => {
  const policies = Object.entries(template.findResources('AWS::IAM::Policy'))
  const readers = policies.filter(([, { Properties }]) => JSON.stringify(Properties).includes('DatabaseSecret'))

  expect(readers.map(([id]) => id).sort()).toEqual([expect.stringMatching(/^Migrate/), expect.stringMatching(/^OutboxMigrate/)])
})

test('Lambda keeps the messages that the consumer reports as failed', () => {
  const [mapping] = Object.values(template.findResources('AWS::Lambda::EventSourceMapping'))

  expect(mapping?.Properties.FunctionResponseTypes).toEqual(['ReportBatchItemFailures'])
})

// The other tests receive every event of the bus, so only this one notices a type that the rule lacks.
test("the consumer's rule matches every event that the shop defines", () => {
  const types = Object.values(events).flatMap((value) => (typeof value === 'function' ? [value.type] : []))
  const [, rule] = Object.entries(template.findResources('AWS::Events::Rule')).find(([id]) => id.startsWith('StockRule')) ?? []

  expect(new Set(rule?.Properties.EventPattern['detail-type'])).toEqual(new Set(types))
})
