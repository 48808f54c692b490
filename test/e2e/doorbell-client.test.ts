import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { createDoorbell } from '../../src/client/doorbell/doorbell.js'
import { holdTimers, type HeldTimers } from '../support/relay/held-timers.js'
import { sdkOptions, startTestServices, type TestServices } from '../support/local-stack/local-services.js'

let services: TestServices
const warnings: string[] = []
const hear = (warning: Error) => {
  if (warning.name === 'DoorbellWarning') warnings.push(warning.message)
}
const environment = (AWS_ENDPOINT_URL: string) => {
  const keys = { AWS_ACCESS_KEY_ID: 'any', AWS_SECRET_ACCESS_KEY: 'any', AWS_REGION: 'us-east-1' }
  const all = { AWS_ENDPOINT_URL, ...keys, OUTBOX_RELAY_FUNCTION: 'relay' }
  for (const [name, value] of Object.entries(all)) vi.stubEnv(name, value)
}
const calls = () => services.calls()['lambda.Invoke'] ?? 0

beforeAll(async () => {
  services = await startTestServices()
  process.on('warning', hear)
})
beforeEach(() => environment(services.endpoint.url))
afterEach(() => {
  services.faults.clear()
  vi.unstubAllEnvs()
  warnings.length = 0
})
afterAll(async () => {
  process.off('warning', hear)
  await services.stop()
})

describe('the doorbell', () => {
  const [firstTimeout, laterTimeout] = [holdTimers(2000), holdTimers(500)]

  async function timeOut(ring: Promise<void>, timeout: HeldTimers): Promise<void> {
    await new Promise(setImmediate)
    expect(timeout.pending()).toHaveLength(1)
    timeout.expire()
    await ring
  }

  it("invokes the relay's function, by its name or its ARN", async () => {
    await createDoorbell().ring()
    await createDoorbell({ functionName: 'arn:aws:lambda:us-east-1:000000000000:function:other' }).ring()
    const event = { doorbell: 'ring' }
    expect(services.invoked).toEqual([
      { name: 'relay', event },
      { name: 'other', event },
    ])
  })

  it('coalesces a hundred rings into two calls, the second of which starts after the last ring', async () => {
    services.faults.set({ rules: [{ service: 'lambda', times: 1, fault: { kind: 'latency', ms: 100 } }] })
    const before = calls()
    const doorbell = createDoorbell()
    const first = doorbell.ring()
    await expect.poll(calls, { interval: 5 }).toBe(before + 1)
    const others = Array.from({ length: 99 }, () => doorbell.ring())
    await first
    expect(calls()).toBe(before + 1)
    await Promise.all(others)
    expect(calls()).toBe(before + 2)
  })

  it('gives the first call 2 s, and warns once when Lambda does not respond', async () => {
    services.faults.set({ rules: [{ service: 'lambda', fault: { kind: 'latency', ms: 5000 } }] })
    const doorbell = createDoorbell()
    await timeOut(doorbell.ring(), firstTimeout)
    await timeOut(doorbell.ring(), laterTimeout)
    await new Promise(setImmediate)
    expect(warnings).toEqual([
      'The relay was not woken: Lambda did not answer within 2000 ms. Events wait for the next scheduled run of the relay',
    ])
  })

  it('gives later calls 500 ms', async () => {
    const doorbell = createDoorbell()
    await doorbell.ring()
    services.faults.set({ rules: [{ service: 'lambda', fault: { kind: 'latency', ms: 5000 } }] })
    await timeOut(doorbell.ring(), laterTimeout)
    await expect.poll(() => warnings).toEqual([expect.stringContaining('within 500 ms')])
  })

  it('never throws when the endpoint is down, the function does not exist, or none is configured', async () => {
    await createDoorbell({ functionName: 'nobody' }).ring()
    vi.stubEnv('OUTBOX_RELAY_FUNCTION', '')
    await createDoorbell().ring()
    environment('http://127.0.0.1:1')
    await createDoorbell().ring()
    await expect.poll(() => warnings).toHaveLength(3)
    expect(warnings).toEqual([
      expect.stringContaining('ResourceNotFoundException: Function not found: nobody'),
      expect.stringContaining('OUTBOX_RELAY_FUNCTION is not set'),
      expect.stringContaining('ECONNREFUSED'),
    ])
  })
})

describe('the Lambda emulator', () => {
  it('rejects unsupported operations', async () => {
    const client = new LambdaClient(sdkOptions(services.endpoint.url))
    const invoke = (more: { readonly InvocationType?: 'Event'; readonly Payload?: Buffer }) =>
      client.send(new InvokeCommand({ FunctionName: 'relay', ...more }))
    await expect(invoke({})).rejects.toMatchObject({ name: 'InvalidParameterValueException' })
    const broken = { InvocationType: 'Event', Payload: Buffer.from('{') } as const
    await expect(invoke(broken)).rejects.toMatchObject({ name: 'InvalidRequestContentException' })
    expect(await invoke({ InvocationType: 'Event' })).toMatchObject({ StatusCode: 202 })
    client.destroy()
  })
})
