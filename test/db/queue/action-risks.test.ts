import { randomUUID } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import type { EventIntent } from '../../../src/operations/actions/catalog.js'
import { executeOrPreview, executePause } from '../../../src/operations/actions/execute.js'
import { runRetry } from '../../../src/operations/actions/retry.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import type { ActionFilter, ActionName } from '../../../src/store/shared/engine-port.js'
import { delivered, failed, retryAfter, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('action_risks')
const { write, claim, settle, act, query, dialect } = rig
const executor = { ...rig.executor, begin: () => Promise.reject(new Error('a preview must not start a transaction')) }

const routes = [
  { eventType: 'Both', to: ['a', 'b'] },
  { eventType: 'Skipped', to: 'a', onFailure: 'skip' },
  { eventType: 'E', to: 'a' },
] as const
beforeEach(() => rig.clear(['a', 'b', 'c'], routes))

async function attempt(type: string, key: string | null, outcome: Parameters<typeof settle>[2]): Promise<void> {
  await write(type, key)
  await settle('a', await claim('a'), outcome)
}

async function reject(errorCode: string): Promise<void> {
  await attempt('E', 'k', retryAfter(60_000))
  await query(`UPDATE outbox.queue SET last_error_code = '${errorCode}'`)
}

async function deliverBesideDebezium(): Promise<void> {
  await attempt('E', null, delivered)
  await query(`UPDATE outbox.destinations SET target = 'debezium:orders' WHERE name = 'b'`)
}

const setups = {
  'a healthy event behind a failure': () => attempt('E', 'k', failed).then(() => write('E', 'k')),
  'a failure while destination b is paused': async () => {
    await attempt('E', 'k', failed)
    const audit = { actor: 'test', reason: 'test', request: randomUUID() }
    await executePause(executor, 'outbox', { action: 'pause', destination: 'b', ...audit })
  },
  'a delivered event if destination b is Debezium': deliverBesideDebezium,
  'a blocking failure': () => attempt('E', 'k', failed),
  'a failed event without a key': () => attempt('Skipped', null, failed),
  'a skipped event': () => attempt('Skipped', 'k', failed),
  'a released event among blocking failures': async () => {
    await attempt('E', 'other', failed)
    await attempt('E', 'k', failed)
    await act('release', { orderingKey: 'k' })
  },
  'a rejected event': () => reject('InternalError'),
  'an event that AWS throttled': () => reject('ThrottlingException'),
  'an event that a webhook throttled': () => reject('Webhook429'),
  'a scheduled event': () =>
    query(`INSERT INTO outbox.events (event_type, ordering_key, payload, available_at)
      VALUES ('E', 'k', '{}', ${dialect.now} + ${dialect.ms(60_000)})`),
  'a failed event that destination b received': async () => {
    await attempt('Both', null, failed)
    await settle('b', await claim('b'), delivered)
  },
  'an event without a route': () => write('Unknown', null),
  'events with and without a route': () => write('Unknown', null).then(() => write('E', null)),
  'a delivered event': () => attempt('E', 'k', delivered),
  'a delivered event without a key': () => attempt('E', null, delivered),
  'a discarded event': () => write('E', 'k').then(() => act('discard', {})),
  'a discarded event without a key': () => write('E', null).then(() => act('discard', {})),
}
type Setup = keyof typeof setups

async function previewRisk(action: ActionName | 'retry', setup: Setup, filter: ActionFilter): Promise<string | null> {
  await setups[setup]()

  const preview = (intent: EventIntent) => executeOrPreview(executor, 'outbox', intent, null)
  const report = await (action === 'retry' ? runRetry(preview, filter, null) : preview({ action, filter }))

  expect(report.result.events).toBeGreaterThan(0)
  return report.risk
}

test.each<[ActionName | 'retry', Setup, ActionFilter, RegExp]>([
  ['retry', 'a skipped event', {}, /^skipped or released events arrive after/],
  ['redrive', 'a released event among blocking failures', {}, /^skipped or released events arrive after/],
  ['retry', 'an event that AWS throttled', {}, /more throttling/],
  ['send', 'an event that a webhook throttled', {}, /more throttling/],
  ['send', 'a scheduled event', { destination: 'a' }, /sent early.*out of order.*use retry/],
  ['reroute', 'a blocking failure', { destination: 'a', to: 'b' }, /after any newer events.*pause the target/],
  ['reroute', 'a skipped event', { eventType: 'Skipped', to: 'b' }, /overtake/],
  ['reroute', 'a failed event that destination b received', { to: 'b' }, /^the target has already received/],
  ['reroute', 'a failure while destination b is paused', { to: 'b' }, /that the target has received$/],
  ['reroute', 'a failure while destination b is paused', { to: 'c' }, /pause the target/],
  ['reroute', 'an event without a route', { destination: '', to: 'b' }, /only to this destination.*cannot handle them/],
  ['reroute', 'events with and without a route', { to: 'b' }, /^events that have no route/],
  ['release', 'a blocking failure', {}, /out of order/],
  ['discard', 'a rejected event', { errorCode: 'InternalError' }, /healthy events.*by ID and destination$/],
  ['discard', 'a healthy event behind a failure', {}, /have not failed.*by the failed status$/],
  ['discard', 'a healthy event behind a failure', { orderingKey: 'k' }, /have not failed/],
  ['discard', 'a scheduled event', { eventType: 'E' }, /have not failed/],
  ['replay', 'a delivered event if destination b is Debezium', { again: true, to: 'b' }, /Debezium.*fail/],
  ['replay', 'a delivered event if destination b is Debezium', { again: true }, /takes effect twice$/],
  ['replay', 'a delivered event', {}, /after any newer events.*without an inbox.*twice/],
  ['replay', 'a delivered event without a key', { again: true }, /^even .* with an inbox.*twice.*handlers write/],
  ['replay', 'a discarded event', { status: 'discarded' }, /after any newer events with the same key$/],
])('a dry run of outbox %s warns of a risk for %s with the filter %j', async (action, setup, filter, risk) => {
  expect(await previewRisk(action, setup, filter)).toMatch(risk)
})

test.each<[ActionName | 'retry', Setup, ActionFilter]>([
  ['retry', 'a blocking failure', {}],
  ['retry', 'a failed event without a key', {}],
  ['retry', 'a released event among blocking failures', { orderingKey: 'other' }],
  ['send', 'a rejected event', {}],
  ['reroute', 'a failed event that destination b received', { to: 'c' }],
  ['reroute', 'events with and without a route', { destination: 'a', to: 'b' }],
  ['reroute', 'events with and without a route', { eventType: 'E', to: 'b' }],
  ['discard', 'a blocking failure', { errorCode: 'X', status: 'failed' }],
  ['discard', 'a healthy event behind a failure', { errorCode: 'X' }],
  ['discard', 'a healthy event behind a failure', { status: 'pending' }],
  ['discard', 'a blocking failure', {}],
  ['acknowledge', 'a blocking failure', {}],
  ['replay', 'a discarded event without a key', { status: 'discarded' }],
])('a dry run of outbox %s shows no risk warning for %s with the filter %j', async (action, setup, filter) => {
  expect(await previewRisk(action, setup, filter)).toBeNull()
})

test.each<[string, ActionFilter, boolean, Parameters<typeof settle>[2]]>([
  ['failed', {}, true, failed],
  ['rejected', {}, true, retryAfter(60_000)],
  ['failed', { status: 'failed' }, false, failed],
  ['rejected', { destination: 'a' }, false, retryAfter(60_000)],
])(
  'a discard by ID warns only if it includes a healthy copy of a %s event (%j, warns: %s)',
  async (_, filter, shouldWarn, outcome) => {
    const ids = await write('Both')
    await settle('a', await claim('a'), outcome)

    const { risk } = await executeOrPreview(executor, 'outbox', { action: 'discard', filter: { ...filter, ids } }, null)

    expect(risk).toEqual(shouldWarn ? expect.stringContaining('also filter by destination') : null)
  },
)

test.each<[Setup, boolean]>([
  ['a skipped event', true],
  ['a released event among blocking failures', true],
  ['a blocking failure', false],
  ['a failed event without a key', false],
])(
  'outbox status warns about the order of a retry only if later events could have overtaken it (%s, warns: %s)',
  async (setup, shouldWarn) => {
    await setups[setup]()
    await query(`UPDATE outbox.queue SET last_error_code = 'AccessDenied'`)

    const checks = checkDeliveries(await readDeliveryState(executor, 'outbox'), 'outbox')

    const check = checks.find(({ remedy }) => remedy === 'redrive')
    expect(check?.help?.includes('skipped or released')).toBe(shouldWarn)
  },
)
