// Lists, cards and actions count events with separate SQL. This test checks that they agree on generated outboxes.
import { randomUUID } from 'node:crypto'
import * as fc from 'fast-check'
import { afterAll, expect, test } from 'vitest'
import type { CallName, Calls, Intent, View } from '../../../src/console/contract.js'
import { handleCall } from '../../../src/console/handlers.js'
import { countCardEvents, selectCardEvents } from '../../../src/console/page/card-selection.js'
import { targetOfFormerName } from '../../../src/core/model/former-name.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { isPauseIntent } from '../../../src/operations/actions/catalog.js'
import { readDatabaseNowMs } from '../../../src/store/monitor/doctor.js'
import type { EventFilter } from '../../../src/store/shared/engine-port.js'
import { delivered, failed, retryAfter, startQueueRig, unsent } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('console_counts')
const database = openDatabase({ kind: 'direct', url: rig.url })
afterAll(() => database.close())

const HOUR_MS = 3_600_000
const context = { database, databaseName: 'test', schema: 'outbox', actor: 'ann', mayWrite: true }
const call = async <Name extends CallName>(name: Name, request: Calls[Name]['request']) =>
  (await handleCall(context, name, request)).answer

const outcomes = {
  delivered,
  failed,
  denied: { kind: 'failed', charge: true, errorCode: 'Denied', error: 'x' },
  tooLarge: { kind: 'failed', charge: true, errorCode: 'TooLarge', error: 'x' },
  payloadTooLarge: { kind: 'failed', charge: true, errorCode: 'PayloadTooLarge', error: 'x' },
  retrying: retryAfter(HOUR_MS),
} as const

/** Writes some events, lets a relay report on some queued events, and then applies an action to some of them. */
const step = fc.record({
  eventType: fc.constantFrom('Single', 'Both', 'Unrouted', 'Unknown'),
  variant: fc.constantFrom('plain', 'plain', 'keyed', 'scheduled', 'misspelled'),
  count: fc.integer({ min: 1, max: 3 }),
  outcome: fc.constantFrom(...(Object.keys(outcomes) as (keyof typeof outcomes)[])),
  action: fc.constantFrom('acknowledge', 'acknowledge', 'discard', 'replay', 'release', null),
})
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never

async function applyStep({ eventType, variant, count, outcome, action }: Step, destination: string): Promise<void> {
  await rig.write(eventType, variant === 'keyed' ? 'k' : null, count, {
    ...(variant === 'scheduled' && { inMs: HOUR_MS }),
    ...(variant === 'misspelled' && { destination: 'aa' }),
  })

  // Like a relay, record an error only on a key's first event, and release its later events.
  const events = await rig.claim(destination, { maxRows: count })
  const [, ...laterOfKey] = outcome === 'delivered' ? [] : events.filter(({ orderingKey }) => orderingKey !== null)
  if (events.length > 0) {
    const reported = events.map((event) => [event, laterOfKey.includes(event) ? unsent : outcomes[outcome]] as const)
    await rig.store.settle([{ destination, outcomes: reported, backoff: null }])
  }
  if (action !== null) {
    await rig.act(action, { fromMs: 0 }, { maxRows: 1 })
  }
}

const configure = (destination: string) =>
  rig.configure(
    [destination, 'b', 'spare'],
    [
      { eventType: 'Single', to: destination },
      { eventType: 'Both', to: [destination, 'b'] },
    ],
  )

/** Renames "old" to "a" and moves its backlog, as a deployment does. Its receipts keep the former name. */
async function renameDestination(): Promise<void> {
  await configure('a')
  await rig.act('reroute', { destination: 'old', to: 'a' })
  await rig.query("UPDATE outbox.destinations SET target = $1 WHERE name = 'old'", [targetOfFormerName('queue', 'a')])
}

async function startOutage(code: string): Promise<void> {
  await rig.write('Single')
  const backoff = { openings: 0, durationMs: HOUR_MS, cause: 'unavailable', code, reason: 'x' } as const
  await rig.settle('a', await rig.claim('a', { maxRows: 1 }), retryAfter(0, false), backoff)
}

/** A count that a page shows, and the action beside it. */
interface Offer {
  readonly intent: Intent
  readonly events: number
  readonly shownAtMs: number
  /** True if the action's filter also matches blocked events that another card counts. It can't change those. */
  readonly skipsOthers?: boolean
}

async function readCardOffers(): Promise<Offer[]> {
  const { checks, destinations, nowMs } = await call('now', {})
  return checks.flatMap(({ diagnostic }) => {
    const events = diagnostic && countCardEvents(diagnostic)
    if (diagnostic === undefined || events === undefined) {
      return []
    }

    return diagnostic.actions.flatMap((intent) => {
      if (isPauseIntent(intent)) {
        return []
      }
      const target = intent.action === 'reroute' && { to: 'spare' }
      const skipsOthers = diagnostic.cause === 'destination-down' && intent.action === 'send'
      const filter = { ...selectCardEvents(intent.filter, diagnostic, destinations), ...target }
      return { intent: { action: intent.action, filter }, events, shownAtMs: nowMs, skipsOthers }
    })
  })
}

async function readListOffers(filter: EventFilter): Promise<Offer[]> {
  const offers: Offer[] = []
  for (const status of ['failed', 'pending', 'scheduled', 'delivered', 'discarded'] as const) {
    const view: View = { filter: { ...filter, status } }
    const page = await call('events', { ...view, order: 'oldest', limit: 500 })
    const isQueued = status !== 'delivered' && status !== 'discarded'
    if (isQueued) {
      expect((await call('groups', view)).total, `the total of ${JSON.stringify(view)}`).toBe(page.events.length)
    }

    const intent = { action: isQueued ? 'discard' : 'replay', filter: page.filter } as const
    offers.push({ intent, events: page.events.length, shownAtMs: page.nowMs })
  }
  return offers
}

const listFilter = fc.record(
  {
    eventType: fc.constantFrom('Single', 'Both'),
    destination: fc.constantFrom('a', 'a', ''),
    unacknowledged: fc.constant(true as const),
  },
  { requiredKeys: [] },
)

test("every card's and list's count equals its action's preview, even if events are written in between", async () => {
  const scenario = fc.record({
    steps: fc.array(step, { minLength: 6, maxLength: 12 }),
    renamesAfterSteps: fc.option(fc.integer({ min: 1, max: 6 })),
    outageCode: fc.constantFrom(null, 'X', 'Denied'),
    filter: listFilter,
    laterSteps: fc.array(step, { minLength: 1, maxLength: 3 }),
  })
  let comparedEvents = 0

  const property = fc.property(scenario, async ({ steps, renamesAfterSteps, outageCode, filter, laterSteps }) => {
    await rig.clear(['spare'], [])
    let destination = renamesAfterSteps === null ? 'a' : 'old'
    await configure(destination)
    for (const [index, earlierStep] of steps.entries()) {
      await applyStep(earlierStep, destination)
      if (index + 1 === renamesAfterSteps) {
        await renameDestination()
        destination = 'a'
      }
    }
    if (outageCode !== null) {
      await startOutage(outageCode)
    }

    // Rejected events get a card only when they're late.
    const { now } = rig.dialect
    await rig.query(`UPDATE outbox.queue SET due_at = due_at - ${rig.dialect.ms(HOUR_MS)} WHERE due_at <= ${now}`)
    // Timestamps are compared in milliseconds, so keep the events' times apart from the time of the page.
    await waitForNextMillisecond()

    const offers = [...(await readCardOffers()), ...(await readListOffers({})), ...(await readListOffers(filter))]
    await waitForNextMillisecond()
    for (const { eventType, variant, count } of laterSteps) {
      await rig.write(eventType, null, count, variant === 'scheduled' ? { inMs: HOUR_MS } : {})
    }

    for (const { intent, events, shownAtMs, skipsOthers } of offers) {
      const preview = await call('preview', { ...intent, shownAtMs })
      // A replay's skipped events are queued again, so its list doesn't show them.
      const skipped = intent.action === 'replay' ? 0 : preview.skipped + preview.held
      expect(preview.events, JSON.stringify(intent)).toBeLessThanOrEqual(events)
      if (skipsOthers !== true) {
        expect(preview.events + skipped, JSON.stringify(intent)).toBe(events)
      }
      comparedEvents += events
    }
  })

  // Random steps rarely combine two size errors, deliveries under both names and failures during an outage.
  const buildStep = (outcome: Step['outcome'], action: Step['action'] = null): Step => ({
    eventType: 'Single',
    variant: 'plain',
    count: 2,
    outcome,
    action,
  })
  const example = {
    steps: [
      buildStep('delivered'),
      buildStep('delivered', 'replay'),
      buildStep('delivered'),
      buildStep('failed', 'acknowledge'),
      buildStep('tooLarge'),
      buildStep('payloadTooLarge'),
    ],
    renamesAfterSteps: 1,
    outageCode: 'X' as const,
    filter: { destination: 'a' as const },
    laterSteps: [],
  }

  await fc.assert(property, { examples: [[example]], numRuns: 12, seed: Number(process.env['OUTBOX_SEED'] ?? 1) })
  expect(comparedEvents).toBeGreaterThan(0)
})

async function waitForNextMillisecond(): Promise<void> {
  const readNowMs = () => readDatabaseNowMs(database)
  const startMs = await readNowMs()
  await expect.poll(readNowMs, { interval: 1 }).toBeGreaterThan(startMs + 2)
}

test('a resume ends only the pause that was shown, and reports the same result if it is repeated', async () => {
  await rig.clear(['a'], [])
  const change = (action: 'pause' | 'resume', reason: string) => ({
    action,
    destination: 'a',
    reason,
    request: randomUUID(),
  })
  const readPause = async () => (await call('key', { destination: 'a', orderingKey: 'k' })).pause

  await call('pause', change('pause', 'first'))
  const firstPause = await readPause()
  await call('pause', change('resume', 'done'))
  await waitForNextMillisecond()
  await call('pause', change('pause', 'second'))

  const { changed, heldBy } = await call('pause', { ...change('resume', 'stale'), pausedAtMs: firstPause?.atMs })
  expect(changed).toBe(false)
  expect(await readPause()).toMatchObject({ reason: 'second' })
  expect(await call('acts', { search: 'stale', limit: 1 })).toEqual([])

  const resume = { ...change('resume', 'current'), pausedAtMs: heldBy?.atMs }
  expect(await call('pause', resume)).toEqual({ changed: true })
  expect(await call('pause', resume)).toEqual({ changed: true })
  expect(await readPause()).toBeNull()
})
