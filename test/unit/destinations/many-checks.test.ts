import { DescribeEventBusCommand, EventBridgeClient, type PutEventsCommand } from '@aws-sdk/client-eventbridge'
import { SQSClient } from '@aws-sdk/client-sqs'
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { relaySettings } from '../../../src/config/settings.js'
import { createPublishers, loadConnect } from '../../../src/destinations/publishers.js'
import { REFRESH_MS } from '../../../src/destinations/shared/destination-check.js'
import { dispatcherRig } from '../../support/relay/dispatcher-rig.js'
import { TestClock } from '../../support/relay/test-clock.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

type Check = () => Promise<object>

const resolveAfter = (ms: number) => new Promise<object>((resolve) => setTimeout(resolve, ms, {}))
const failWith = (name: string) => () => Promise.reject(Object.assign(new Error(name), { name }))
const exists: Check = () => resolveAfter(10)
/** Ignores the abort signal, as the SDK does while it waits for credentials. */
const hangs: Check = () => new Promise(() => {})
const missing = failWith('ResourceNotFoundException')
const unavailable = failWith('InternalException')

beforeAll(() => Promise.all([loadConnect('sqs'), loadConnect('eventbridge')]))
beforeEach(() => void vi.useFakeTimers())
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/**
 * Configures `count` other destinations followed by the `orders` bus, which responds to its checks as `script`
 * specifies.
 */
function setUpRelay(script: readonly Check[], { count = 0, type = 'sqs', check = exists } = {}) {
  const checked: string[] = []
  const respond = (name: string) => {
    const next = name === 'orders' ? script[checked.filter((earlier) => earlier === name).length]! : check
    checked.push(name)
    return next()
  }

  const busResponse = (command: unknown) =>
    command instanceof DescribeEventBusCommand
      ? respond(command.input.Name!)
      : Promise.resolve({ Entries: (command as PutEventsCommand).input.Entries!.map(() => ({ EventId: 'id' })) })
  vi.spyOn(EventBridgeClient.prototype, 'send').mockImplementation(busResponse as never)
  vi.spyOn(SQSClient.prototype, 'send').mockImplementation((() => respond('queue')) as never)

  const otherDestinations = Array.from({ length: count }, (_, i) => [
    `other${i}`,
    type === 'sqs'
      ? { type, queueUrl: `http://127.0.0.1/000000000000/other${i}` }
      : { type, eventBusName: `other${i}` },
  ])
  const destinations = relaySettings.destinations.parse.parse(
    JSON.stringify({
      ...Object.fromEntries(otherDestinations),
      orders: { type: 'eventbridge', eventBusName: 'orders' },
    }),
  )

  const publishers = createPublishers({ destinations, source: 'shop', requestTimeoutMs: 5000 })
  const telemetry = new RecordingTelemetry()

  async function run() {
    const startedMs = performance.now()
    const opening = publishers
      .open(telemetry, undefined)
      .then((opened) => ({ opened, delayMs: performance.now() - startedMs }))
    await vi.dynamicImportSettled()
    await vi.advanceTimersByTimeAsync(2 * REFRESH_MS)
    const { opened, delayMs } = await opening
    return { delayMs, sends: (await opened.get('orders')!.publish([])).kind === 'answered' }
  }

  return { run, checked, telemetry, publishers }
}

it('the relay checks at most six responsive destinations at a time, starting with EventBridge buses', async () => {
  let running = 0
  let peak = 0
  const check = () => {
    peak = Math.max(peak, ++running)
    return exists().finally(() => running--)
  }
  const { run, checked } = setUpRelay([missing], { count: 99, check })

  expect(await run()).toMatchObject({ sends: false })
  expect(checked[0]).toBe('orders')
  expect(checked).toHaveLength(100)
  expect(peak).toBe(6)
})

it.each([
  ['sqs', 'healthy', [exists], true],
  ['eventbridge', 'missing', [hangs, missing], false],
  ['eventbridge', 'hanging', [hangs, hangs], true],
])('99 hanging checks of %s destinations delay a run by at most 4 s (%s bus)', async (type, _, script, expected) => {
  const { run, telemetry } = setUpRelay(script, { count: 99, type, check: hangs })

  const { delayMs, sends } = await run()

  expect(delayMs).toBeLessThanOrEqual(4000)
  expect(sends).toBe(expected)
  expect(telemetry.logged('destination-unchecked')).toHaveLength(script.at(-1) === hangs ? 100 : 99)
})

it.each([
  ['the relay sends nothing if the retry finds no bus', [unavailable, missing], [false], 0],
  ['the relay stops sending if the retry finds that the bus was deleted', [exists, hangs, missing], [true, false], 0],
  ['the relay logs no warning if the retry succeeds', [hangs, exists], [true], 0],
  ['the relay still sends events if the retry fails too', [unavailable, unavailable], [true], 1],
  [
    'the relay sends events without retrying the call if access was denied',
    [failWith('AccessDeniedException')],
    [true],
    1,
  ],
  ['the relay neither retries nor sends if the bus was already missing', [missing, hangs], [false, false], 1],
])('after a failed DescribeEventBus call, %s', async (_, script, sendsPerRun, warnings) => {
  const { run, checked, telemetry } = setUpRelay(script)

  for (const sends of sendsPerRun) {
    expect(await run()).toMatchObject({ sends })
  }
  expect(checked).toHaveLength(script.length)
  expect(telemetry.logged('destination-unchecked')).toHaveLength(warnings)
})

it('a failed DescribeEventBus call is not retried if that could delay the relay run by over 4 s', async () => {
  const blocksTheProcess = () => {
    vi.advanceTimersByTime(3100)
    return unavailable()
  }

  expect(await setUpRelay([blocksTheProcess, hangs]).run()).toEqual({ delayMs: 3100, sends: true })
})

it('destination checks that were queued behind hanging checks start one per event loop iteration', async () => {
  let calls = 0
  let unread = 0
  let peak = 0
  const check: Check = async () => {
    if (++calls <= 12) {
      return hangs()
    }
    peak = Math.max(peak, ++unread)
    await new Promise((resolve) => setImmediate(resolve))
    unread--
    return {}
  }

  await setUpRelay([exists], { count: 99, check }).run()

  expect(calls).toBe(99)
  expect(peak).toBe(1)
})

describe('a run that began while the bus was missing', () => {
  const recreated: Check = () => Promise.resolve({})

  async function startRun(script: readonly Check[], clock = new TestClock()) {
    const { publishers, telemetry, checked } = setUpRelay([missing, ...script])
    const realPublisher = (await publishers.open(telemetry, undefined)).get('orders')!
    return { ...dispatcherRig(undefined, { realPublisher, clock }), checked }
  }

  it.each([
    ['delivers after a resume if the bus exists again', [recreated], 0, '1 delivered'],
    ['sends nothing after a resume if the bus is still missing', [missing], 0, '1 retry'],
    ['sends nothing after a resume if the check fails', [unavailable], 0, '1 retry'],
    ['does not check for a probe, which could reach a new bus before its rules exist', [], 1, '1 retry'],
  ])('%s', async (_, script, openings, outcome) => {
    const { dispatcher, claim, reported, checked } = await startRun(script)

    claim([{}], { openings })
    await dispatcher.waitForRequests()

    expect(reported().outcomes).toEqual([outcome])
    expect(checked).toHaveLength(1 + script.length)
  })

  it('checks once for concurrent and later requests', async () => {
    const { dispatcher, claim, reported, checked } = await startRun([recreated])

    claim(Array.from({ length: 60 }, () => ({})))
    await dispatcher.waitForRequests()

    expect(reported().outcomes.filter((outcome) => outcome.endsWith('delivered'))).toHaveLength(60)
    expect(checked).toHaveLength(2)
  })

  it('does not send an event whose lease ran out during the check', async () => {
    const clock = new TestClock()
    const outlastsTheLease = () => {
      clock.advance(500)
      return recreated()
    }
    const { dispatcher, claim, reported } = await startRun([outlastsTheLease], clock)

    claim([{}], { sendMs: 400 })
    await dispatcher.waitForRequests()

    expect(reported().outcomes).toEqual(['1 unsent'])
  })
})
