import { setTimeout as pause } from 'node:timers/promises'
import type { PartialConfig } from '../../../src/config/file/parse.js'
import type { DestinationConfig } from '../../../src/destinations/kinds.js'
import { queueArn } from '../../../src/local/config/resources.js'
import type { PlainSql } from '../../../src/local/server/contract.js'
import type { LocalStack } from '../../../src/local/stack.js'
import type { BenchTools } from '../../bench/support/run.js'
import { startBenchStack, until, type BenchStack } from '../../bench/support/stack.js'
import { readAnswers, type EventAnswer } from '../answers.js'
import { chaosSql } from '../engine/sql.js'
import type { Fleet } from '../fleet.js'
import { openLog } from '../log-file.js'
import { operate } from '../operators.js'
import type { ChaosOptions } from '../options.js'
import { chaosDatabase, readDatabase, type ChaosDatabase } from '../read-evidence.js'
import { prepareRelays } from '../relays.js'
import { runTimeline } from '../timeline.js'
import type { Interval, Kill, WaitingRun, WrittenEvent } from './evidence.js'
import { Observer } from './observer.js'
import { destinationNames, LONGEST_LATENCY_MS, planWaiting, type PlannedEvent, type WaitingPlan } from './plan.js'
import { REJECTED_MARK, Webhooks } from './webhooks.js'

/** Pauses and passes are much shorter than by default, so that a short run has several of each. */
const relay = { maxAttempts: 4, leaseSeconds: 12, passSeconds: 20, retryBaseMs: 200, retryCapMs: 1500 } as const
/** The faults outlast the writes by this time, so that the last events can be late too. */
const TAIL_MS = 6000
const PATIENCE_SECONDS = 180

/** What the faults act on, and where they are recorded. */
interface Scene {
  readonly webhooks: Webhooks
  readonly fleet: Fleet
  readonly relays: number
  readonly plain: ChaosDatabase
  readonly note: (line: string) => void
  readonly standstills: Interval[]
}

/** Runs the scenario `waiting`: destinations reject, are slow or throttle beside a healthy one, while relays are killed. */
export async function runWaiting(options: Omit<ChaosOptions, 'scenario'>, tools: BenchTools): Promise<WaitingRun> {
  const { seed, seconds, relays, engine, runtime } = options
  const note = openLog(options.logFile)
  const answers: EventAnswer[] = []
  const leasesLostMs: number[] = []
  const standstills: Interval[] = []
  const hear = (answer: EventAnswer): void => {
    answers.push(answer)
    note(`${answer.destination} ${answer.kind} ${answer.eventId} ${answer.code ?? ''}`)
  }
  const log = (line: string): void => {
    note(line)
    if (line.includes('"lease-lost"')) leasesLostMs.push(Date.now())
    // The relay first waits for its requests in flight, and then makes one more.
    if (line.includes('"suspect-tried"')) {
      standstills.push({ fromMs: Date.now() - LONGEST_LATENCY_MS, toMs: Date.now() + LONGEST_LATENCY_MS })
    }
  }

  tools.say(`seed ${seed}, ${seconds} s, ${relays} relays (${runtime}), waiting, ${engine}: starting a stack`)
  const webhooks = new Webhooks(hear)
  const config = configOf(await webhooks.listen(tools))
  const bench = await startBenchStack(tools, {
    relays: 0,
    engine,
    config,
    onExchange: (exchange) => readAnswers(exchange, Date.now()).forEach(hear),
  })
  const { stack } = bench
  await chaosSql[engine].install(await connect(stack, tools), stack.databaseServer)
  const plain = chaosDatabase(await connect(stack, tools), chaosSql[engine])
  const observer = new Observer(chaosDatabase(await connect(stack, tools), chaosSql[engine]))
  const clockShiftsMs = Array.from({ length: relays }, () => 0)
  const { fleet, crashes } = await prepareRelays({ runtime, stack, plain, config, clockShiftsMs, log }, tools)
  fleet.start()
  await until('the start of the relays', PATIENCE_SECONDS, async () => (await countPasses(plain)) >= relays)

  tools.say('writing and breaking')
  stack.faults.set({ rules: [{ service: 'sqs', match: REJECTED_MARK, fault: { kind: 'entry-error', code: 'InternalError' } }] })
  const plan = planWaiting(options)
  const stop = new AbortController()
  const writing = writeEvents(plan, plain).finally(() => pause(TAIL_MS).then(() => stop.abort()))
  const [events, faults] = await Promise.all([
    writing,
    injectFaults(plan, { webhooks, fleet, relays, plain, note, standstills }, stop.signal),
    observer.run(stop.signal),
  ])
  const healedMs = Date.now()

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
    pauseMs: relay.retryCapMs,
    events,
    answers,
    ...faults,
    suspects: observer.suspects,
    stalls: observer.stalls,
    standstills,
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

/** A commit's time is taken when its response has arrived, so no wait seems longer than it was. */
async function writeEvents({ writes }: WaitingPlan, { query }: ChaosDatabase): Promise<WrittenEvent[]> {
  const rowOf = ({ id, destination, type, key, isRejected }: PlannedEvent): string =>
    `('${id}', '${destination}', '${type}', ${key === null ? 'NULL' : `'${key}'`}, '["${isRejected ? REJECTED_MARK : 'fine'}"]')`
  const written: WrittenEvent[] = []
  const startMs = Date.now()
  for (const { atMs, events } of writes) {
    await pause(Math.max(0, startMs + atMs - Date.now()))
    await query(
      `INSERT INTO outbox.events (id, destination, event_type, ordering_key, payload) VALUES ${events.map(rowOf).join()}`,
    )
    written.push(...events.map((event) => ({ ...event, committedMs: Date.now() })))
  }
  return written
}

async function injectFaults(plan: WaitingPlan, scene: Scene, stop: AbortSignal): Promise<Pick<WaitingRun, 'kills' | 'outages'>> {
  const { webhooks, note } = scene
  const kills: Kill[] = []
  const outages: WaitingRun['outages'][number][] = []
  const latencyChanges = plan.latencies.map(({ atMs, latencyMs }) => ({
    atMs,
    act(): void {
      note(`latency ${latencyMs} ms`)
      webhooks.latencyMs = latencyMs
    },
  }))
  const outageStarts = plan.outages.map(({ atMs, forMs, kind }) => ({
    atMs,
    async act(): Promise<void> {
      note(`outage ${kind} for ${Math.round(forMs)} ms`)
      const fromMs = Date.now()
      webhooks.outage = kind
      await pause(forMs)
      webhooks.outage = null
      outages.push({ destination: 'throttling', fromMs, toMs: Date.now() })
    },
  }))
  const killings = plan.kills.map(({ atMs, relay: victim }) => ({
    atMs,
    act: async (): Promise<void> => void kills.push(...(await killRelay(victim, scene))),
  }))
  await runTimeline([...latencyChanges, ...outageStarts, ...killings], stop)
  return { kills, outages }
}

/** Returns no kill if the relay had no process. */
async function killRelay(victim: number | 'all', { fleet, relays, plain, note, standstills }: Scene): Promise<Kill[]> {
  const passes = await countPasses(plain)
  const atMs = Date.now()
  const isKilled = victim === 'all' ? (await fleet.killAll()) > 0 : fleet.kill(victim)
  if (!isKilled) return []
  note(victim === 'all' ? 'killed all relays' : `killed relay ${victim + 1}`)
  const probed = await plain.query<{ name: string }>('SELECT name FROM outbox.destinations WHERE failures > 0')
  if (victim === 'all' || relays === 1) {
    await until('the next relay', PATIENCE_SECONDS, async () => (await countPasses(plain)) > passes)
    standstills.push({ fromMs: atMs, toMs: Date.now() })
  }
  return [{ atMs, probed: probed.map(({ name }) => name) }]
}

/** Waits until the queues are empty, while an operator redrives what has failed. Returns the number of events that are left. */
async function drain({ database }: BenchStack, plain: ChaosDatabase): Promise<number> {
  const giveUpAtMs = Date.now() + PATIENCE_SECONDS * 1000
  for (;;) {
    const left = await count(plain, 'outbox.queue')
    if (left === 0 || Date.now() > giveUpAtMs) return left
    for (const action of ['redrive', 'send'] as const) await operate(database, { action, filter: {}, maxRows: 500 })
    await pause(500)
  }
}

function countPasses(plain: ChaosDatabase): Promise<number> {
  return count(plain, "outbox.passes WHERE kind = 'relay'")
}

async function count({ query }: ChaosDatabase, rows: string): Promise<number> {
  const [row] = await query<{ total: number }>(`SELECT count(*) AS total FROM ${rows}`)
  return row!.total
}
