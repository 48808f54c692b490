import { setTimeout as pause } from 'node:timers/promises'
import type { PartialConfig } from '../../../../src/config/file/parse.js'
import type { DestinationConfig } from '../../../../src/destinations/kinds.js'
import { queueArn } from '../../../../src/local/config/resources.js'
import type { PlainSql } from '../../../../src/local/server/contract.js'
import type { LocalStack } from '../../../../src/local/stack.js'
import type { BenchTools } from '../../../../bench/support/run.js'
import { startBenchStack, type BenchStack } from '../../../../bench/support/stack.js'
import type { Interval } from '../../ledger/ledger.js'
import { readResponses, type EventResponse } from '../responses.js'
import { chaosSql } from '../engine/sql.js'
import { operate } from '../operators.js'
import type { ChaosOptions } from '../options.js'
import { chaosDatabase, readDatabase, type ChaosDatabase } from '../evidence.js'
import { prepareRelays } from '../relays.js'
import { openLog, watchStalls } from '../script.js'
import { PlanRunner } from './runner.js'
import { destinationNames, LONGEST_LATENCY_MS, planWaiting } from './plan.js'
import type { Suspect, WaitingRun } from './verdict.js'
import { REJECTED_MARK, Webhooks } from './webhooks.js'

/** Backoffs and passes are much shorter than by default, so that a short run has several of each. */
const relay = { maxAttempts: 4, leaseSeconds: 12, passSeconds: 20, retryBaseMs: 200, retryCapMs: 1500 } as const
/** Before it tries an event that was in two crashes, a relay waits this long for its requests in flight. */
const TRIAL_WAIT_MS = 1000
/** A claim notices an expired lease within this time. */
const EXPIRY_MARGIN_MS = 3000
const PATIENCE_SECONDS = 180

/** Runs the scenario `waiting`: destinations reject, are slow or throttle beside a healthy one, while relays are killed. */
export async function runWaiting(options: Omit<ChaosOptions, 'scenario'>, tools: BenchTools): Promise<WaitingRun> {
  const { seed, seconds, relays, engine, runtime } = options
  const note = openLog(options.logFile)
  const responses: EventResponse[] = []
  const leasesLostMs: number[] = []
  const trials: Interval[] = []
  const record = (response: EventResponse): void => {
    responses.push(response)
    note(`${response.destination} ${response.kind} ${response.eventId} ${response.code ?? ''}`)
  }
  const log = (line: string): void => {
    note(line)
    if (line.includes('"lease-lost"')) leasesLostMs.push(Date.now())
    if (line.includes('"suspect-tried"')) {
      trials.push({ fromMs: Date.now() - TRIAL_WAIT_MS, toMs: Date.now() + LONGEST_LATENCY_MS })
    }
  }

  tools.say(`seed ${seed}, ${seconds} s, ${relays} relays (${runtime}), waiting, ${engine}: starting a stack`)
  const webhooks = new Webhooks(record)
  const config = configOf(await webhooks.listen(tools))
  const bench = await startBenchStack(tools, {
    relays: 0,
    engine,
    config,
    onExchange: (exchange) => readResponses(exchange, Date.now()).forEach(record),
  })
  const { stack } = bench
  await chaosSql[engine].install(await connect(stack, tools), stack.databaseServer)
  const plain = chaosDatabase(await connect(stack, tools), chaosSql[engine])
  const observer = await connect(stack, tools)
  /** An event is listed once for each of its crashes. */
  const suspects = new Map<string, Suspect>()
  const noteSuspects = async (): Promise<void> => {
    const sql = 'SELECT event_id AS id, crashes FROM outbox.queue WHERE crashes > 0'
    for (const { id, crashes } of await observer.query<Omit<Suspect, 'seenMs'>>(sql)) {
      if (!suspects.has(`${id} ${crashes}`)) suspects.set(`${id} ${crashes}`, { id, crashes, seenMs: Date.now() })
    }
  }
  const clockShiftsMs = Array.from({ length: relays }, () => 0)
  const { fleet, crashes } = await prepareRelays({ runtime, stack, plain, config, clockShiftsMs, log }, tools)
  const runner = new PlanRunner({ webhooks, fleet, relays, plain, responses, note })
  await runner.startRelays()

  tools.say('writing and breaking')
  stack.faults.set({ rules: [{ service: 'sqs', match: REJECTED_MARK, fault: { kind: 'entry-error', code: 'InternalError' } }] })
  const stop = new AbortController()
  const playing = runner.play(planWaiting(options)).then(async () => {
    const endMs = Date.now()
    // What a dead relay held is known only when its lease has expired.
    await pause(Math.max(0, (runner.kills.at(-1)?.atMs ?? 0) + relay.leaseSeconds * 1000 + EXPIRY_MARGIN_MS - endMs))
    return endMs
  })
  const [healedMs, stalls] = await Promise.all([playing.finally(() => stop.abort()), watchStalls(stop.signal, noteSuspects)])

  tools.say('healing')
  note('healing')
  stack.faults.clear()
  webhooks.isRejecting = false
  webhooks.latencyMs = 0
  const stuck = await drain(bench, plain)
  await fleet.stop()
  const { settled, deliveries } = await readDatabase(plain)
  return {
    leaseMs: relay.leaseSeconds * 1000,
    backoffMs: relay.retryCapMs,
    events: runner.events,
    responses,
    kills: runner.kills,
    outages: runner.outages,
    suspects: [...suspects.values()],
    stalls,
    downtimes: [...runner.downtimes, ...trials],
    healedMs,
    settled,
    deliveries,
    leasesLostMs: leasesLostMs.filter((atMs) => atMs < healedMs),
    stuck,
    crashes,
  }
}

function configOf(webhookUrl: string): PartialConfig {
  const destinations = destinationNames.map((name): readonly [string, DestinationConfig] => [
    name,
    name === 'rejecting-queue' ? { type: 'sqs', queueArn: queueArn(name) } : { type: 'webhook', url: `${webhookUrl}/${name}` },
  ])
  return { relay, destinations: Object.fromEntries(destinations), routes: [{ eventType: '*', to: 'healthy' }] }
}

async function connect({ databaseServer, description }: LocalStack, tools: BenchTools): Promise<PlainSql> {
  const connections = await databaseServer.open(description.database)
  tools.atEnd(() => connections.close())
  return connections
}

/** Waits until the queues are empty, while an operator redrives what has failed. Returns the number of events that are left. */
async function drain({ database }: BenchStack, plain: ChaosDatabase): Promise<number> {
  const giveUpAtMs = Date.now() + PATIENCE_SECONDS * 1000
  for (;;) {
    const left = (await plain.query('SELECT 1 FROM outbox.queue')).length
    if (left === 0 || Date.now() > giveUpAtMs) return left
    for (const action of ['redrive', 'send'] as const) await operate(database, { action, filter: {}, maxRows: 500 })
    await pause(500)
  }
}
