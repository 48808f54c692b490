import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { resolveTuning } from '../../src/config/relay-tuning.js'
import type { Clock } from '../../src/core/model/clock.js'
import { deadlineAfter } from '../../src/core/model/deadline.js'
import type { OutboxStore } from '../../src/core/ports/index.js'
import { systemClock } from '../../src/db/shared/system-clock.js'
import { createMonitor } from '../../src/runtime/monitor.js'
import { metricCatalogue } from '../../src/telemetry/metrics.js'
import { RecordingTelemetry } from '../support/telemetry/recording-telemetry.js'
import { relayRig } from '../support/relay/relay.js'
import { ScriptedPublisher } from '../support/relay/scripted-publisher.js'
import { exampleTemplate, resource, resourcesOf } from './synthesis.js'

type Profile = 'continuous' | 'drain'

/** US dollars in us-east-1, without a free tier, as in docs/reference/cost.md. An invocation includes its tick of Scheduler. */
const prices = { gbSecond: 0.0000133334, invocation: 1.2e-6, dataApiCall: 0.35e-6, logByte: 0.5e-9, metricMonth: 0.3 }
const monthlyPrices = {
  'AWS::CloudWatch::Alarm': 0.1,
  'AWS::CloudWatch::Dashboard': 3,
  'AWS::KMS::Key': 1,
  'AWS::SecretsManager::Secret': 0.4,
}
const MINUTES_PER_MONTH = 43_800

/** What one tick takes beyond the relay's waiting. These are estimates, because only AWS could show them. */
const estimates = {
  continuous: { relaySeconds: 1, monitorSeconds: 0.3, logBytes: 1100 },
  drain: { relaySeconds: 3, monitorSeconds: 0.3, logBytes: 1500 },
}

const destinations = {
  orders: { type: 'sqs', queueArn: 'arn:aws:sqs:eu-central-1:111122223333:orders' },
  bus: { type: 'eventbridge', eventBusArn: 'arn:aws:events:eu-central-1:111122223333:event-bus/orders' },
}

const rig = await relayRig()

/** Returns a store and a clock with which a relay's waits, in the database and between claims, pass without real time. */
function withoutWaiting(real: OutboxStore): { readonly store: OutboxStore; readonly clock: Clock } {
  let nowMs = 0
  let isClaiming = false
  const claim: OutboxStore['claim'] = async (request, options) => {
    isClaiming = true
    const claims = await real.claim({ ...request, waitMs: Math.min(request.waitMs, 1) }, options)
    isClaiming = false
    nowMs += request.waitMs
    return claims
  }
  const sleep: Clock['sleep'] = async (ms, signal) => {
    if (isClaiming) await systemClock.sleep(ms, signal)
    else nowMs += ms
  }
  return { store: { ...real, claim }, clock: { ...systemClock, nowMs: () => nowMs, sleep } }
}

/** Runs one relay pass and one monitor run on an empty outbox, and counts what they use. */
async function measureIdleTick(profile: Profile) {
  await rig.configure(Object.keys(destinations))
  const before = rig.api.requests.length
  const { store, clock } = withoutWaiting(rig.store)
  const publishers = { orders: new ScriptedPublisher(), bus: new ScriptedPublisher() }
  await rig.pass({ publishers, store, clock, settings: { profile }, passMs: resolveTuning({}).passSeconds * 1000 })
  const monitor = createMonitor({ store, telemetry: new RecordingTelemetry(), settings: { installation: 'shop' } })
  await monitor({ id: 'monitor', deadline: deadlineAfter(systemClock, 60_000) })
  return { calls: rig.api.requests.length - before, waitSeconds: clock.nowMs() / 1000 }
}

/** Returns the cost of a month of such ticks, without the database. */
function monthlyDollars(profile: Profile, tick: Awaited<ReturnType<typeof measureIdleTick>>): number {
  const template = exampleTemplate({ destinations, routes: [{ eventType: '*', to: 'orders' }], profile, alarms: {} })
  const gibibytes = (name: string) => Number(resource(template, 'AWS::Lambda::Function', name).Properties['MemorySize']) / 1024
  const { ScheduleExpression: schedule } = resource(template, 'AWS::Scheduler::Schedule', 'OutboxMonitorSchedule').Properties
  const ticks = MINUTES_PER_MONTH / Number(/^(?:rate\(|cron\(0\/)(\d+) /.exec(String(schedule))?.[1])

  const { relaySeconds, monitorSeconds, logBytes } = estimates[profile]
  const gbSeconds = (tick.waitSeconds + relaySeconds) * gibibytes('OutboxRelay') + monitorSeconds * gibibytes('OutboxMonitor')
  const perTick =
    gbSeconds * prices.gbSecond + 2 * prices.invocation + tick.calls * prices.dataApiCall + logBytes * prices.logByte
  const resources = Object.entries(monthlyPrices).map(([type, price]) => Object.keys(resourcesOf(template, type)).length * price)
  // metrics-emitted.test.ts shows that idle handlers emit exactly these.
  const metrics = Object.values(metricCatalogue).flatMap(({ whenIdle, byDestination }) =>
    whenIdle ? (byDestination ? Object.keys(destinations) : ['all']) : [],
  )
  return ticks * perTick + metrics.length * prices.metricMonth + resources.reduce((sum, dollars) => sum + dollars)
}

describe('an idle installation with two destinations', () => {
  it.each([
    ['continuous', 93],
    ['drain', 13],
  ] as const)(
    'makes in the profile %s at most %i Data API calls a tick, and has the documented cost',
    async (profile, maxCalls) => {
      const tick = await measureIdleTick(profile)
      expect(tick.calls).toBeGreaterThan(0)
      expect(tick.calls).toBeLessThanOrEqual(maxCalls)
      const row = `| \`${profile}\`, on a cluster that you have | **${Math.round(monthlyDollars(profile, tick))}** |`
      expect(readFileSync('docs/reference/cost.md', 'utf8').split('\n')).toContain(row)
    },
  )
})
