import { expect, test } from 'vitest'
import { createFeedShaper } from '../../../src/destinations/debezium/shape.js'
import { buildTransformProperties } from '../../../src/destinations/debezium/transforms.js'

const source = { header: 'any' }

// Terraform sorts object keys, but the file that the connector is generated from may use any order.
test('the Debezium connector maps headers correctly if the relay lists them in another order', () => {
  const connector = buildTransformProperties([{ headers: { tenant: source, id: source } }])
  const headers = new Map([[Buffer.from('tenant'), Buffer.from('acme')]])
  const shape = createFeedShaper({ headers: { id: source, tenant: source } })

  const row = shape({ orderingKey: null, key: undefined, value: null, headers })

  const matches = (property: string): boolean => new RegExp(`^${connector[property]}$`).test(`orders/${row.shape}`)
  const restored = String(connector['transforms'])
    .split(',')
    .filter((step) => step.startsWith('header') && matches(`predicates.${step}.pattern`))
    .map((step) => [connector[`transforms.${step}.headers`], connector[`transforms.${step}.fields`]])

  expect(matches('transforms.topic.regex')).toBe(true)
  expect(restored).toEqual([['tenant', 'header_2']])
  expect(row.headers).toEqual({ 2: 'acme' })
})
