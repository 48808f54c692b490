import { describe, expect, it } from 'vitest'
import { resolveQueueOptions } from '../../../src/destinations/sqs/kind.js'
import { planResources } from '../../../src/local/config/resources.js'

describe('a queue that a configuration file creates', () => {
  it.each([
    [{}, 60, undefined],
    // SQS allows at most 1,000 attempts.
    [{ order: 'fifo' }, 1000, 1800],
    [{ order: 'fifo', visibilityTimeoutSeconds: 0 }, 1000, 1800],
    // The first attempt, and then one every 3 minutes for 12 hours.
    [{ order: 'fifo', visibilityTimeoutSeconds: 180 }, 241, 1800],
    // The retries last a twelfth of the retention period.
    [{ order: 'fifo', visibilityTimeoutSeconds: 180, retentionDays: 1 }, 41, 1800],
    // The alarm waits for three attempts.
    [{ order: 'fifo', visibilityTimeoutSeconds: 3600 }, 13, 10_800],
    [{ order: 'fifo', lagThresholdSeconds: 600 }, 1000, 600],
    [{ order: 'fifo', maxReceiveCount: 3 }, 3, undefined],
  ] as const)('with %j gets %i attempts and the lag threshold %s', (create, maxReceiveCount, lagThresholdSeconds) => {
    expect(resolveQueueOptions(create)).toMatchObject({ maxReceiveCount, lagThresholdSeconds })
  })

  it('has the same attempts and 14 days of retention in the local stack', () => {
    const plan = planResources({ orders: { type: 'sqs', create: { order: 'fifo' } } }, 'http://127.0.0.1')

    expect(plan.created.get('orders.fifo')).toMatchObject({
      MessageRetentionPeriod: '1209600',
      RedrivePolicy: expect.stringContaining('"maxReceiveCount":1000') as string,
    })
  })
})
