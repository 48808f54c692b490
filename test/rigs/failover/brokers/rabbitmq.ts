import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import type { ScriptResult } from '../../../../scripts/support/script.js'
import { startDatabase } from '../database.js'
import { startTraffic, type Traffic } from '../traffic.js'
import { checkStillQueued } from './outage.js'
import { OTHER_EVENT_TYPE, startRabbitmqCluster } from './rabbitmq-cluster.js'

/** During the outage, one event with another routing key is written per second. */
const OUTAGE_SECONDS = 40

/** Kills the quorum queue's leader twice, and then a second node so that the queue loses its majority. */
export async function loseRabbitmqNodes(tools: RunTools): Promise<ScriptResult> {
  const database = await startDatabase('postgres', tools)
  const cluster = await startRabbitmqCluster(tools)
  const [first, second, third] = cluster.nodes
  await cluster.moveLeaderTo(first)
  const traffic = await startTraffic({ database, destination: cluster.destination }, tools)

  cluster.loadBalancer.retarget(third.port)
  await first.kill()
  await traffic.expectRecovery('killed leader that the relays are connected to')
  await first.restart()

  await cluster.moveLeaderTo(second)
  await second.kill()
  await traffic.expectRecovery('killed leader on another node')

  await first.kill()
  const eventId = await traffic.write()
  const observations = await observeOtherRoutingKey(traffic)
  await checkStillQueued(traffic, eventId)

  await first.restart()
  await traffic.expectRecovery('lost majority, after one node has restarted')

  const { lines, violations } = await traffic.finish()
  return { lines: [...lines, ...observations], violations }
}

/** Reports what happens to events that don't need the quorum queue. The relay makes no promise about their delay. */
async function observeOtherRoutingKey(traffic: Traffic): Promise<readonly string[]> {
  const writtenAtMs = new Map<string, number>()
  for (let second = 0; second < OUTAGE_SECONDS; second++) {
    // The writers' few keys are soon blocked. New keys keep the relays sending to the quorum queue.
    await traffic.write({ key: `new-${second}` })
    writtenAtMs.set(await traffic.write({ eventType: OTHER_EVENT_TYPE, key: `other-${second}` }), Date.now())
    await pause(1000)
  }

  const waitsMs = [...writtenAtMs].map(([id, atMs]) => (traffic.arrivedAtMs(id) ?? Date.now()) - atMs)
  const arrivedCount = [...writtenAtMs.keys()].filter((id) => traffic.arrivedAtMs(id) !== undefined).length
  const errors = await traffic.query<{ event_type: string; code: string }>(
    'SELECT DISTINCT event_type, last_error_code AS code FROM outbox.queue WHERE last_error_code IS NOT NULL',
  )

  const longestWait = `${(Math.max(...waitsMs) / 1000).toFixed(1)} s`
  return [
    `without a majority: ${arrivedCount} of ${writtenAtMs.size} events with another routing key arrived, and the longest wait was ${longestWait}`,
    `without a majority: the errors were ${errors.map(({ event_type, code }) => `${code} for ${event_type}`).join(', ')}`,
  ]
}
