import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { configure } from '../../../../src/store/routing/configure.js'
import { startRigStack, type RigStack } from '../../../support/load/stack.js'
import { Arrivals, judgeDeliveries, type DeliveryStats } from '../../../support/deliveries/judge.js'
import { ProcessFleet } from '../process-fleet.js'
import { kafkaTarget, rabbitmqTarget, sqsTarget, webhookTarget, type Target } from './targets.js'

export interface FanOutOptions {
  readonly events: number
  readonly keys: number
  readonly relays: number
}

interface DestinationResult extends DeliveryStats {
  /** No event is at fault in this run, so every attempt that was charged counts. */
  readonly wronglyCharged: number
  readonly stuck: number
  /** Whether the other destinations emptied their queues during both outages of this one. */
  readonly othersWentOn: boolean
}

export interface FanOutResult {
  readonly destinations: Readonly<Record<string, DestinationResult>>
  readonly relaysKilled: number
  readonly crashes: readonly string[]
}

const relay = { leaseSeconds: 8, passSeconds: 8, requestTimeoutMs: 3_000, retryBaseMs: 50, retryCapMs: 1_500 }
const outages = [
  ['kill', 'restart'],
  ['freeze', 'thaw'],
] as const
const rowsPerInsert = 250
/** Stop waiting if the queues don't shrink for this long. A destination's longest backoff is one minute. */
const stalledMs = 180_000

/** Receipts don't record which attempts were charged, so a trigger does. */
const recordChargesSql = `
CREATE TABLE public.charges (destination text NOT NULL);

CREATE FUNCTION public.record_charge() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO public.charges VALUES (NEW.destination);
  RETURN NULL;
END $$;

CREATE TRIGGER record_charge
AFTER UPDATE ON outbox.queue
FOR EACH ROW WHEN (NEW.attempts > OLD.attempts)
EXECUTE FUNCTION public.record_charge()`

/**
 * Sends every event to four destinations. Each is killed once and frozen once, and a relay is killed during every
 * outage.
 */
export async function runFanOut(options: FanOutOptions, tools: RunTools): Promise<FanOutResult> {
  const rigStack = await startRigStack(tools, { relays: 0 })
  await rigStack.query(recordChargesSql)
  const targets = Object.entries<Target>({
    sqs: sqsTarget(rigStack.stack),
    kafka: await kafkaTarget(tools),
    rabbitmq: await rabbitmqTarget(tools),
    webhook: await webhookTarget(tools),
  })

  const names = targets.map(([name]) => name)
  const routes = [{ eventType: '*', to: names }]
  await configure(rigStack.database, 'outbox', { destinations: names, routes })

  const config = {
    relay,
    routes,
    destinations: Object.fromEntries(targets.map(([name, target]) => [name, target.config])),
  }
  const clockShiftsMs = Array.from({ length: options.relays }, () => 0)
  const fleet = await ProcessFleet.create(
    { ...rigStack.stack.description, config, clockShiftsMs, log: () => undefined },
    tools,
  )
  fleet.start()

  const writePart = createPartWriter(rigStack, options, targets.length * outages.length * 2)
  const stalledBy = new Set<string>()
  let relaysKilled = 0
  for (const [begin, end] of outages) {
    for (const [name, target] of targets) {
      const otherNames = names.filter((other) => other !== name)

      // Start the outage when the destination is partway through its events.
      const written = await writePart()
      await waitForQueueSize(rigStack, [name], Math.floor(written * 0.9))
      await target[begin]()
      await writePart()
      if (fleet.kill(relaysKilled % options.relays)) {
        relaysKilled += 1
      }

      const [didOthersDrain] = await Promise.all([
        waitForQueueSize(rigStack, otherNames, 0),
        pause(2 * relay.requestTimeoutMs),
      ])
      if (!didOthersDrain) {
        stalledBy.add(name)
      }

      const waiting = await countQueued(rigStack, [name])
      tools.say(
        `${begin} ${name}: ${waiting} events wait there, and the others ${didOthersDrain ? 'went on' : 'STALLED'}`,
      )
      if (waiting === 0) {
        throw new Error(`${name} has no events left, although it could not have confirmed them`)
      }
      await target[end]()
    }
  }

  await waitForQueueSize(rigStack, names, 0)
  await fleet.stop()

  const destinations: Record<string, DestinationResult> = {}
  for (const [name, target] of targets) {
    destinations[name] = {
      ...judgeMessages(name, await target.read(), options),
      wronglyCharged: await countCharged(rigStack, name),
      stuck: await countQueued(rigStack, [name]),
      othersWentOn: !stalledBy.has(name),
    }
  }
  return { destinations, relaysKilled, crashes: fleet.crashes }
}

/** Lists the violations. A run that didn't kill a relay also fails because it doesn't prove recovery. */
export function findFanOutViolations({ destinations, relaysKilled, crashes }: FanOutResult): string[] {
  const violations = Object.entries(destinations).flatMap(([name, stats]) => [
    ...(['lost', 'outOfOrder', 'wronglyCharged', 'stuck'] as const)
      .filter((stat) => stats[stat] !== 0)
      .map((stat) => `${name}: ${stat} is ${stats[stat]}`),
    ...(stats.othersWentOn ? [] : [`the other destinations stalled during an outage of ${name}`]),
  ])
  return [...violations, ...(relaysKilled === 0 ? ['no relay was killed'] : []), ...crashes]
}

/** Events are committed in numeric order, and event `n` has the key `n % keys`. */
function judgeMessages(destination: string, bodies: readonly string[], { events, keys }: FanOutOptions): DeliveryStats {
  const arrivals = new Arrivals()
  for (const body of bodies) {
    arrivals.record(String((JSON.parse(body) as { data: { n: number } }).data.n), destination)
  }
  const ids = Array.from({ length: events }, (_, n) => String(n))
  return judgeDeliveries(
    ids.map((id, n) => ({ id, destination, key: `key-${n % keys}`, arrival: arrivals.of(id, destination) })),
  ).figures
}

/** Returns a function that writes the next of `parts` equal parts of the events, and returns its size. */
function createPartWriter({ query }: RigStack, { events, keys }: FanOutOptions, parts: number): () => Promise<number> {
  let part = 0
  return async () => {
    const from = Math.round((events * part) / parts)
    const until = Math.round((events * ++part) / parts)
    for (let first = from; first < until; first += rowsPerInsert) {
      const numbers = Array.from({ length: Math.min(rowsPerInsert, until - first) }, (_, index) => first + index)
      const rows = numbers.map((n) => `('FannedOut', 'key-${n % keys}', '{"n": ${n}}')`)
      await query(`INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ${rows.join(', ')}`)
    }
    return until - from
  }
}

/** Waits until the queues hold at most `size` events. Returns false if they stop shrinking. */
async function waitForQueueSize(rigStack: RigStack, destinations: readonly string[], size: number): Promise<boolean> {
  let smallest = { queued: Infinity, atMs: 0 }
  for (;;) {
    const queued = await countQueued(rigStack, destinations)
    if (queued <= size) {
      return true
    }
    if (queued < smallest.queued) {
      smallest = { queued, atMs: performance.now() }
    }
    if (performance.now() - smallest.atMs > stalledMs) {
      return false
    }
    await pause(200)
  }
}

async function countQueued({ query }: RigStack, destinations: readonly string[]): Promise<number> {
  const [row] = await query<{ count: string }>('SELECT count(*) FROM outbox.queue WHERE destination = ANY ($1)', [
    destinations,
  ])
  return Number(row?.count)
}

async function countCharged({ query }: RigStack, destination: string): Promise<number> {
  const sql = 'SELECT count(*) AS charged FROM public.charges WHERE destination = $1'
  const [row] = await query<{ charged: string }>(sql, [destination])
  return Number(row?.charged)
}
