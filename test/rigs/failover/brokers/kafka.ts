import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { waitFor } from '../../../../scripts/support/poll.js'
import type { ScriptResult } from '../../../../scripts/support/script.js'
import { startDatabase } from '../database.js'
import { startTraffic, type Traffic } from '../traffic.js'
import { type KafkaCluster, startKafkaCluster } from './kafka-cluster.js'
import { checkStillQueued, CLUSTER_POLL } from './outage.js'

const SINGLE_EVENT_LIMIT_SECONDS = 45
/** Long enough for several attempts. */
const OUTAGE_MS = 10_000

/** Shuts down one leader and kills another. Then it kills a second broker, which stops all writes. */
export async function loseKafkaBrokers(tools: RunTools): Promise<ScriptResult> {
  const { cluster, traffic } = await start(tools)
  const [first, second] = cluster.brokers

  const shutDownAtMs = Date.now()
  await second.shutDown()
  await traffic.expectRecovery('controlled shutdown', { sinceMs: shutDownAtMs })
  await second.start()
  await cluster.waitUntilHealthy()

  await first.kill()
  await traffic.expectRecovery('killed leader')

  await second.kill()
  await cluster.waitForInSyncReplicas(1)
  const eventId = await traffic.write()
  await pause(OUTAGE_MS)
  await checkStillQueued(traffic, eventId)

  await second.start()
  await cluster.waitForInSyncReplicas(2)
  await traffic.expectRecovery('two lost brokers, after one is back in sync')

  return traffic.finish()
}

/** Cuts the first bootstrap server off from the controller, once under traffic and once with a single event. */
export async function fenceKafkaBroker(tools: RunTools): Promise<ScriptResult> {
  const { cluster, traffic } = await start(tools)
  const [first, , third] = cluster.brokers

  await drainAndRestartRelays(traffic)
  await traffic.warmUp()
  const isolatedAtMs = Date.now()
  await cluster.fence(first)
  await traffic.expectRecovery('fenced broker', { sinceMs: isolatedAtMs })

  await drainAndRestartRelays(traffic)
  // Use a partition that kept its leader so that the relays' startup doesn't count toward the limit.
  const warmUpId = await traffic.write({ key: await cluster.findKeyLedBy(third, first) })
  await waitFor('a new relay has delivered an event', CLUSTER_POLL, () => traffic.arrivedAtMs(warmUpId) !== undefined)

  await traffic.write({ key: await cluster.findKeyLedBy(first, first) })
  await traffic.expectRecovery('single event with a fenced broker listed first', {
    limitSeconds: SINGLE_EVENT_LIMIT_SECONDS,
  })

  // The broker discards the records that it never replicated, which must not lose any event.
  traffic.startWriters()
  const reconnectedAtMs = Date.now()
  cluster.unfence(first)
  await cluster.waitUntilHealthy()
  await traffic.expectRecovery('returning broker', { sinceMs: reconnectedAtMs })

  return traffic.finish()
}

async function start(tools: RunTools): Promise<{ cluster: KafkaCluster; traffic: Traffic }> {
  const database = await startDatabase('postgres', tools)
  const cluster = await startKafkaCluster(tools)
  const traffic = await startTraffic({ database, destination: cluster.destination }, tools)
  return { cluster, traffic }
}

/**
 * Stops the writers and replaces the relays once they're idle. Only a new relay is certain to read metadata from the
 * first bootstrap server.
 */
async function drainAndRestartRelays(traffic: Traffic): Promise<void> {
  await traffic.stopWriters()
  await waitFor('the queue is empty', CLUSTER_POLL, async () => {
    const rows = await traffic.query('SELECT 1 FROM outbox.queue LIMIT 1')
    return rows.length === 0
  })

  await traffic.relays.fleet.stop()
  traffic.relays.fleet.start()
}
