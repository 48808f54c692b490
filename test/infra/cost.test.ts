import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { costOf, pricesOfResources } from '../../bench/support/month.js'
import { resolveTuning } from '../../src/config/relay-tuning.js'
import { metricCatalogue } from '../../src/telemetry/metrics.js'
import { exampleTemplate, resource, resourcesOf } from './synthesis.js'

const destinations = {
  orders: { type: 'sqs', queueArn: 'arn:aws:sqs:eu-central-1:111122223333:orders' },
  bus: { type: 'eventbridge', eventBusArn: 'arn:aws:events:eu-central-1:111122223333:event-bus/orders' },
}

/** What relay and monitor do between two ticks when there is nothing to do, as `npm run bench -- idle` counts it. */
const counted = {
  continuous: {
    minutes: 1,
    relaySeconds: resolveTuning({}).passSeconds + 1,
    monitorSeconds: 0.3,
    dataApiCalls: 92,
    logBytes: 1100,
  },
  drain: { minutes: 10, relaySeconds: 3, monitorSeconds: 0.3, dataApiCalls: 12, logBytes: 1500 },
} as const

/** Of a month without an event, and without the database. */
function dollarsOf(profile: keyof typeof counted): number {
  const template = exampleTemplate({ destinations, routes: [{ eventType: '*', to: 'orders' }], profile, alarms: {} })
  const gibibytes = (name: string) => Number(resource(template, 'AWS::Lambda::Function', name).Properties['MemorySize']) / 1024
  const { minutes, relaySeconds, monitorSeconds, ...others } = counted[profile]
  const metrics = Object.values(metricCatalogue).filter(({ whenIdle }) => whenIdle)
  const used = costOf(
    {
      ...others,
      gbSeconds: relaySeconds * gibibytes('OutboxRelay') + monitorSeconds * gibibytes('OutboxMonitor'),
      invocations: 2,
      metrics: metrics.reduce((sum, { byDestination }) => sum + (byDestination ? 2 : 1), 0),
    },
    minutes,
  )
  const kept = Object.entries(pricesOfResources).map(([type, price]) => Object.keys(resourcesOf(template, type)).length * price)
  return [...used.map(({ dollars }) => dollars), ...kept].reduce((sum, dollars) => sum + dollars, 0)
}

describe('an installation with two destinations and nothing to do', () => {
  const document = readFileSync('docs/reference/cost.md', 'utf8')

  it.each([
    ['continuous', 20],
    ['drain', 8],
  ] as const)('costs in profile %s less than %i dollars a month, and what the document says', (profile, most) => {
    const dollars = dollarsOf(profile)
    expect(dollars).toBeLessThan(most)
    expect(document).toContain(`| \`${profile}\`, on a cluster that you have | **${Math.round(dollars)}** |`)
  })
})
