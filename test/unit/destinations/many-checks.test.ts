import { DescribeEventBusCommand, EventBridgeClient } from '@aws-sdk/client-eventbridge'
import { SQSClient } from '@aws-sdk/client-sqs'
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { relaySettings } from '../../../src/config/settings.js'
import type { DestinationFault } from '../../../src/core/model/outcome.js'
import { decide } from '../../../src/core/model/retry-policy.js'
import { createPublishers, loadConnect } from '../../../src/destinations/publishers.js'
import { REFRESH_MS } from '../../../src/destinations/shared/destination-check.js'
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
  const checkDuringRun = vi.fn<Check>(missing)
  let isOpening = false
  const respond = (name: string) => {
    if (!isOpening) {
      return checkDuringRun()
    }

    const next = name === 'orders' ? script[checked.filter((earlier) => earlier === name).length]! : check
    checked.push(name)
    return next()
  }

  const busResponse = (command: unknown) =>
    command instanceof DescribeEventBusCommand ? respond(command.input.Name!) : Promise.resolve({ Entries: [] })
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

  async function open() {
    isOpening = true
    const startedMs = performance.now()
    const opening = publishers
      .open(telemetry, '111111111111')
      .then((opened) => ({ opened, delayMs: performance.now() - startedMs }))
    await vi.dynamicImportSettled()
    await vi.advanceTimersByTimeAsync(2 * REFRESH_MS)
    const { opened, delayMs } = await opening
    isOpening = false
    return { delayMs, publisher: opened.get('orders')! }
  }

  async function run() {
    const { delayMs, publisher } = await open()
    return { delayMs, sends: (await publisher.publish([])).kind === 'answered' }
  }

  return { open, run, checked, checkDuringRun, telemetry }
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
  const existsIn = (account: string) => () =>
    Promise.resolve({ Arn: `arn:aws:events:us-east-1:${account}:event-bus/orders` })

  it.each([
    ['finds the bus', existsIn('111111111111'), 'DestinationRecreated'],
    ['finds a bus in another account', existsIn('222222222222'), 'DestinationMissing'],
    ['finds no bus', missing, 'DestinationMissing'],
    ['is denied', failWith('AccessDeniedException'), 'DestinationMissing'],
  ])('sends nothing, and leaves the decision to the next run, if a later check %s', async (_, check, code) => {
    const { open, run, checkDuringRun, telemetry } = setUpRelay([missing, unavailable])
    const { publisher } = await open()
    checkDuringRun.mockImplementation(check)

    expect(await publisher.publish([])).toMatchObject({ kind: 'destination-fault', code })
    expect(await run()).toMatchObject({ sends: false })
    expect(telemetry.logged('destination-missing')).toHaveLength(1)
  })

  it('never counts an attempt once it has found the bus, even if another relay is delivering', async () => {
    const { open, checkDuringRun } = setUpRelay([missing])
    const { publisher } = await open()
    checkDuringRun.mockImplementation(existsIn('111111111111'))

    const result = (await publisher.publish([])) as DestinationFault
    const policy = { maxAttempts: 1, baseMs: 500, capMs: 60_000 }
    const outcome = decide(result, { attempts: 0, countedAttempts: 0 }, true, policy, { next: () => 0 })

    expect(outcome).toMatchObject({ kind: 'retry', charge: false, errorCode: 'DestinationRecreated' })
  })

  it('shares a check between concurrent requests, and stops checking once it has found the bus', async () => {
    const { open, checkDuringRun } = setUpRelay([missing])
    const { publisher } = await open()

    await Promise.all([publisher.publish([]), publisher.publish([])])
    checkDuringRun.mockImplementation(existsIn('111111111111'))
    await publisher.publish([])
    await publisher.publish([])

    expect(checkDuringRun).toHaveBeenCalledTimes(2)
  })
})
