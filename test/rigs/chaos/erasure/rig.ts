import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { waitOrWarn } from '../../../../scripts/support/poll.js'
import { startRigStack } from '../../../support/load/stack.js'
import { eraseEvents, type DataApiDatabase } from '../../../../src/client/drivers/data-api.js'
import { SqlError } from '../../../../src/core/model/errors.js'
import { applyAction } from '../../../../src/store/actions/actions.js'
import { Arrivals, judgeDeliveries } from '../../../support/deliveries/judge.js'
import { chaosSql } from '../engine/sql.js'
import { chaosDatabase } from '../evidence.js'
import { Injector } from '../injector.js'
import { type ChaosOptions, openLog } from '../options.js'
import type { Verdict } from '../oracles.js'
import { createChaosRandom } from '../random.js'
import { prepareRelays } from '../relays.js'
import { readResponses } from '../responses.js'
import { runTimeline, buildChaosSchedule } from '../schedule.js'
import { dumpOutbox } from '../snapshot/database.js'
import { Service } from './service.js'

const destinations = ['queue', 'topic'] as const
const config = {
  relay: { maxAttempts: 4, leaseSeconds: 8, passSeconds: 8, requestTimeoutMs: 3000, retryBaseMs: 50, retryCapMs: 1500 },
  routes: [{ eventType: '*', to: destinations }],
} as const
/** How long the services write about each customer. The customer is then erased while they write about the next. */
const CUSTOMER_MS = 3000
const TIMEOUT_SECONDS = 240

/** Runs the `erasure` scenario, which erases customers through the Data API under the `mixed` scenario's faults. */
export async function runErasure(options: Omit<ChaosOptions, 'scenario'>, tools: RunTools): Promise<Verdict> {
  const { seed, seconds, relays, writers, engine, runtime } = options
  const schedule = buildChaosSchedule({ ...options, scenario: 'mixed' })
  const log = openLog(options.logFile)
  const arrivals = new Arrivals()

  tools.say(`seed ${seed}, ${seconds} s, ${relays} relays (${runtime}), erasure, ${engine}: starting a stack`)
  const { stack, database } = await startRigStack(tools, {
    relays: 0,
    engine,
    config,
    onExchange: (exchange) => {
      for (const { kind, eventId, destination } of readResponses(exchange, Date.now())) {
        if (kind === 'accepted') {
          arrivals.record(eventId, destination)
        }
      }
    },
  })

  const { databaseUrl } = stack.description
  const connections = await stack.databaseServer.open(stack.description.database)
  tools.atEnd(() => connections.close())
  const plain = chaosDatabase(connections, chaosSql[engine])

  const { clockShiftsMs } = schedule
  const { fleet, proxy, crashes } = await prepareRelays({ runtime, stack, plain, config, clockShiftsMs, log }, tools)
  const injector = new Injector(stack, fleet, proxy)
  const services = Array.from(
    { length: writers },
    (_, number) =>
      new Service(`service-${number}`, createChaosRandom(seed, 'service', number), () =>
        chaosSql[engine].connect(databaseUrl),
      ),
  )

  const violations: string[] = []
  const totals = { erasures: 0, erasuresDuringFaults: 0, erased: 0, undelivered: 0 }
  const dump = (): Promise<string> =>
    retryOnFault(
      () => dumpOutbox(engine, databaseUrl),
      () => true,
    )
  const deadlineMs = performance.now() + seconds * 1000

  async function erase(marker: string, number: number): Promise<void> {
    await retryOnFault(() => addMarkerToAuditLog(database, marker))
    if (number === 0 && !(await dump()).includes(marker)) {
      violations.push('the dump lacked the marker before its erasure')
    }

    const selector = number % 2 === 0 ? { containing: marker } : { aggregateId: marker }
    const result = await retryOnFault(() =>
      eraseEvents(database, { ...selector, actor: 'chaos', reason: `${marker} asked` }),
    )

    if (performance.now() < deadlineMs) {
      totals.erasuresDuringFaults += 1
    }
    totals.erasures += 1
    totals.erased += result.erased
    totals.undelivered += result.undelivered

    if ((await dump()).includes(marker)) {
      violations.push(`the dump has ${marker} after its erasure`)
    }
  }

  async function writeAndErase(): Promise<void> {
    const erasures: Promise<void>[] = []
    for (let number = 0; performance.now() < deadlineMs; number++) {
      const marker = `marker-${number}@example.com`
      await Promise.all(services.map((service) => service.writeAbout(marker, CUSTOMER_MS)))
      erasures.push(
        erase(marker, number).catch((error: unknown) => void violations.push(`an erasure failed: ${String(error)}`)),
      )
    }
    await Promise.all(erasures)
  }

  async function injectFaults(): Promise<void> {
    await runTimeline(
      [
        ...schedule.phases.map((phase) => ({ atMs: phase.atMs, act: () => injector.setPhase(phase) })),
        ...schedule.faults.map((fault) => ({ atMs: fault.atMs, act: () => injector.inject(fault) })),
        { atMs: seconds * 1000, act: () => undefined },
      ],
      new AbortController().signal,
    )
    await injector.heal()
  }

  fleet.start()
  await Promise.all([writeAndErase(), injectFaults()])

  tools.say(`healing after these faults: ${JSON.stringify(injector.counts)}`)
  // Only retry here so that any key left blocked by an erasure stays blocked.
  await waitOrWarn('an empty queue', TIMEOUT_SECONDS, async () => {
    for (const action of ['redrive', 'send'] as const) {
      const retry = { action, filter: {}, maxRows: 500, actor: 'chaos', reason: 'healing', request: randomUUID() }
      await retryOnFault(() => applyAction(database, 'outbox', retry))
    }
    return (await plain.query('SELECT 1 FROM outbox.queue LIMIT 1')).length === 0
  })
  await fleet.stop()
  await Promise.all(services.map((service) => service.end()))

  const verdict = judgeDeliveries(
    services.flatMap(({ kept }) =>
      kept.flatMap(({ id, key }) =>
        destinations.map((destination) => ({ id, key, destination, arrival: arrivals.of(id, destination) })),
      ),
    ),
  )
  if ((await dump()).includes('marker-')) {
    violations.push('the last dump has a marker')
  }
  if (totals.erasuresDuringFaults === 0 || totals.erased === 0) {
    violations.push('nothing was erased during the faults')
  }

  return {
    figures: { ...verdict.figures, ...totals, faultsInjected: injector.total },
    violations: [...violations, ...verdict.violations, ...crashes],
  }
}

/** Creates an audit entry with the marker in its filter and reason, if any of the marker's events are queued. */
function addMarkerToAuditLog(database: DataApiDatabase, marker: string): Promise<number> {
  const action = { action: 'acknowledge', filter: { aggregateId: marker }, maxRows: 10, actor: 'chaos' } as const
  return applyAction(database, 'outbox', { ...action, reason: `${marker} called`, request: randomUUID() })
}

/** Retries a call that fails because of an injected fault. */
async function retryOnFault<Value>(
  call: () => Promise<Value>,
  isFault = (error: unknown): boolean => error instanceof SqlError && error.kind !== 'permanent',
): Promise<Value> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call()
    } catch (error) {
      if (!isFault(error) || attempt === TIMEOUT_SECONDS) {
        throw error
      }
      await pause(1000)
    }
  }
}
