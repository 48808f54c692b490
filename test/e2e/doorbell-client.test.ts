import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { createDoorbell } from '../../src/client/doorbell/doorbell.js'
import { createOutbox } from '../../src/client/drivers/sql.js'
import { doorbellState } from '../../src/core/model/invocation.js'
import { holdTimers, type HeldTimers } from '../support/relay/held-timers.js'
import { sdkOptions, startTestServices, type TestServices } from '../support/local-stack/local-services.js'

let services: TestServices
const warnings: string[] = []

const recordWarning = (warning: Error) => {
  if (warning.name === 'DoorbellWarning') {
    warnings.push(warning.message)
  }
}

const stubEnvironment = (AWS_ENDPOINT_URL: string) => {
  const keys = { AWS_ACCESS_KEY_ID: 'any', AWS_SECRET_ACCESS_KEY: 'any', AWS_REGION: 'us-east-1' }
  const variables = { AWS_ENDPOINT_URL, ...keys, OUTBOX_RELAY_FUNCTION: 'relay' }
  for (const [name, value] of Object.entries(variables)) {
    vi.stubEnv(name, value)
  }
}

const countCalls = () => services.calls()['lambda.Invoke'] ?? 0

beforeAll(async () => {
  services = await startTestServices()
  process.on('warning', recordWarning)
})
beforeEach(() => stubEnvironment(services.endpoint.url))
afterEach(() => {
  services.faults.clear()
  vi.unstubAllEnvs()
  warnings.length = 0
})
afterAll(async () => {
  process.off('warning', recordWarning)
  await services.stop()
})

describe('createDoorbell().ring()', () => {
  const [firstTimeout, laterTimeout] = [holdTimers(2000), holdTimers(500)]

  async function timeOut(ring: Promise<void>, timeout: HeldTimers): Promise<void> {
    await new Promise(setImmediate)
    expect(timeout.pending()).toHaveLength(1)
    timeout.expire()
    await ring
  }

  it('invokes the relay function by its name or its ARN', async () => {
    await createDoorbell().ring()
    await createDoorbell({ functionName: 'arn:aws:lambda:us-east-1:000000000000:function:other' }).ring()

    const event = { doorbell: 'ring' }
    expect(services.invoked).toEqual([
      { name: 'relay', event },
      { name: 'other', event },
    ])
  })

  it('coalesces 100 calls into two Lambda invocations, the second starting after the last call', async () => {
    services.faults.set({ rules: [{ service: 'lambda', times: 1, fault: { kind: 'latency', ms: 100 } }] })
    const initialCount = countCalls()
    const doorbell = createDoorbell()

    const first = doorbell.ring()
    await expect.poll(countCalls, { interval: 5 }).toBe(initialCount + 1)

    const laterRings = Array.from({ length: 99 }, () => doorbell.ring())
    await first
    expect(countCalls()).toBe(initialCount + 1)

    await Promise.all(laterRings)
    expect(countCalls()).toBe(initialCount + 2)
  })

  it('times out the first call after 2 seconds and warns only once if Lambda does not respond', async () => {
    services.faults.set({ rules: [{ service: 'lambda', fault: { kind: 'latency', ms: 5000 } }] })
    const doorbell = createDoorbell()

    await timeOut(doorbell.ring(), firstTimeout)
    await timeOut(doorbell.ring(), laterTimeout)
    await new Promise(setImmediate)

    expect(warnings).toEqual([
      'Could not invoke the relay: Lambda did not respond within 2000 ms. Events wait for the next scheduled run of the relay',
    ])
  })

  it('times out after 500 ms if it has been called before', async () => {
    const doorbell = createDoorbell()
    await doorbell.ring()
    services.faults.set({ rules: [{ service: 'lambda', fault: { kind: 'latency', ms: 5000 } }] })

    await timeOut(doorbell.ring(), laterTimeout)
    await expect.poll(() => warnings).toEqual([expect.stringContaining('within 500 ms')])
  })

  it('warns instead of throwing if the endpoint is down or the function is missing or not configured', async () => {
    await createDoorbell({ functionName: 'nobody' }).ring()
    vi.stubEnv('OUTBOX_RELAY_FUNCTION', '')
    await createDoorbell().ring()
    stubEnvironment('http://127.0.0.1:1')
    await createDoorbell().ring()

    await expect.poll(() => warnings).toHaveLength(3)
    expect(warnings).toEqual([
      expect.stringContaining('ResourceNotFoundException: Function not found: nobody'),
      expect.stringContaining('OUTBOX_RELAY_FUNCTION is not set'),
      expect.stringContaining('ECONNREFUSED'),
    ])
  })
})

describe('createDoorbell() with OUTBOX_RING_AFTER_COMMIT', () => {
  const [timeout, halfway] = [holdTimers(3000), holdTimers(1500)]
  beforeEach(() => void vi.stubEnv('OUTBOX_RING_AFTER_COMMIT', 'on'))

  it('a second ring() waits for an invocation that takes 700 ms instead of timing out after 500 ms', async () => {
    const doorbell = createDoorbell()
    await doorbell.ring()
    const initialCount = services.invoked.length
    services.faults.set({ rules: [{ service: 'lambda', fault: { kind: 'latency', ms: 700 } }] })

    await doorbell.ring()

    expect(services.invoked).toHaveLength(initialCount + 1)
  })

  it('ring() retries a throttled invocation even if SDK retries are disabled', async () => {
    vi.stubEnv('AWS_MAX_ATTEMPTS', '1')
    const initialCount = services.invoked.length
    services.faults.set({ rules: [{ service: 'lambda', times: 1, fault: { kind: 'throttle' } }] })

    await createDoorbell().ring()

    expect(services.invoked).toHaveLength(initialCount + 1)
  })

  it('ring() retries an invocation that hangs for half of the timeout', async () => {
    services.faults.set({ rules: [{ service: 'lambda', times: 1, fault: { kind: 'latency', ms: 5000 } }] })
    const initialCount = countCalls()

    const ring = createDoorbell().ring()
    await expect.poll(countCalls, { interval: 5 }).toBe(initialCount + 1)

    halfway.expire()
    await ring
    expect(countCalls()).toBe(initialCount + 2)

    timeout.expire()
    await new Promise(setImmediate)
    expect(warnings).toEqual([])
  })

  it('ring() calls made while an invocation hangs share one new invocation instead of waiting', async () => {
    services.faults.set({ rules: [{ service: 'lambda', times: 1, fault: { kind: 'latency', ms: 5000 } }] })
    const initialCount = countCalls()
    const doorbell = createDoorbell()

    const first = doorbell.ring()
    await expect.poll(countCalls, { interval: 5 }).toBe(initialCount + 1)

    await Promise.all(Array.from({ length: 99 }, () => doorbell.ring()))
    expect([countCalls() - initialCount, warnings]).toEqual([2, []])

    timeout.expire()
    await first
    await expect.poll(() => warnings).toEqual([expect.stringContaining('within 3000 ms')])
  })

  it('ring() warns about every failed invocation', async () => {
    const doorbell = createDoorbell({ functionName: 'nobody' })

    await doorbell.ring()
    await doorbell.ring()

    await expect.poll(() => warnings).toHaveLength(2)
  })

  it.each([
    ['warns once if the process has not called createDoorbell()', 'on', () => undefined, 1],
    ['does not warn if the process has called createDoorbell() elsewhere', 'on', createDoorbell, 0],
    ['does not warn if OUTBOX_RING_AFTER_COMMIT is empty', '', () => undefined, 0],
  ])('writing events through a client that does not invoke the relay %s', async (_, variable, prepare, expected) => {
    vi.stubEnv('OUTBOX_RING_AFTER_COMMIT', variable)
    Object.assign(doorbellState(), { exists: false, isChecked: false })
    prepare()
    const tx = { query: () => Promise.resolve({ rows: [{ version: '8.4.0' }] }) }

    for (const eventType of ['A', 'B']) {
      await createOutbox().write(tx, [{ eventType, payload: {} }])
    }
    await new Promise(setImmediate)

    expect(warnings).toEqual(
      Array(expected).fill(expect.stringContaining('this database client does not invoke the relay')),
    )
  })
})

describe('the Lambda emulator', () => {
  it('accepts only asynchronous invocations whose payload is valid JSON or omitted', async () => {
    const client = new LambdaClient(sdkOptions(services.endpoint.url))
    const invoke = (overrides: { readonly InvocationType?: 'Event'; readonly Payload?: Buffer }) =>
      client.send(new InvokeCommand({ FunctionName: 'relay', ...overrides }))

    await expect(invoke({})).rejects.toMatchObject({ name: 'InvalidParameterValueException' })
    const malformedRequest = { InvocationType: 'Event', Payload: Buffer.from('{') } as const
    await expect(invoke(malformedRequest)).rejects.toMatchObject({ name: 'InvalidRequestContentException' })

    expect(await invoke({ InvocationType: 'Event' })).toMatchObject({ StatusCode: 202 })
    client.destroy()
  })
})
