import type { ServerResponse } from 'node:http'
import type { ServerOptions } from 'node:https'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type Environment, readOtlpSettings } from '../../../src/telemetry/tracing/otlp-settings.js'
import {
  FLUSH_TIMEOUT_MS,
  NO_WAIT_MS,
  RECOVERED_MS,
  RelayTracing,
} from '../../../src/telemetry/tracing/relay-tracing.js'
import { createCertificateAuthority } from '../../support/network/certificate-authority.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { TestClock } from '../../support/relay/test-clock.js'
import { registerSdk, spansIn, TRACE_ID, TRACEPARENT } from '../../support/telemetry/tracing.js'
import { startWebhookEndpoint } from '../../support/destinations/webhook-endpoint.js'

afterEach(() => vi.unstubAllEnvs())

describe('reading the OpenTelemetry environment variables', () => {
  const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: 'https://collector/otlp/' }
  const url = 'https://collector/otlp/v1/traces'

  it.each<[string, Environment, string | undefined, ...string[]]>([
    ['disables exporting if none is set', {}, undefined],
    [
      'disables exporting if the endpoint is empty',
      { OTEL_SERVICE_NAME: 'relay', OTEL_EXPORTER_OTLP_ENDPOINT: '', OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' },
      undefined,
    ],
    ['appends /v1/traces to OTEL_EXPORTER_OTLP_ENDPOINT', endpoint, url],
    [
      'prefers OTEL_EXPORTER_OTLP_TRACES_ENDPOINT to the general endpoint',
      { ...endpoint, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: 'https://traces/own' },
      'https://traces/own',
    ],
    [
      'defaults to localhost for the otlp exporter',
      { OTEL_TRACES_EXPORTER: 'otlp' },
      'http://localhost:4318/v1/traces',
    ],
    ['disables exporting if OTEL_SDK_DISABLED is true', { ...endpoint, OTEL_SDK_DISABLED: 'TRUE' }, undefined],
    [
      'accepts a parent-based sampler',
      { ...endpoint, OTEL_SDK_DISABLED: 'false', OTEL_TRACES_SAMPLER: 'parentbased_traceidratio' },
      url,
    ],
    ['disables exporting if the exporter is "none"', { ...endpoint, OTEL_TRACES_EXPORTER: 'none' }, undefined],
    [
      'disables exporting if the sampler is "always_off"',
      { ...endpoint, OTEL_TRACES_SAMPLER: 'always_off' },
      undefined,
    ],
    [
      'prefers OTEL_EXPORTER_OTLP_TRACES_PROTOCOL to the general protocol',
      { ...endpoint, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc', OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: 'http/json' },
      url,
    ],
    [
      'disables exporting with a warning for the zipkin exporter',
      { ...endpoint, OTEL_TRACES_EXPORTER: 'zipkin' },
      undefined,
      'OTEL_TRACES_EXPORTER',
    ],
    [
      'ignores an additional console exporter with a warning',
      { ...endpoint, OTEL_TRACES_EXPORTER: 'console, otlp' },
      url,
      'OTEL_TRACES_EXPORTER',
    ],
    [
      'disables exporting with a warning for gRPC',
      { ...endpoint, OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' },
      undefined,
      'OTEL_EXPORTER_OTLP_PROTOCOL',
    ],
    [
      'disables exporting with a warning for an invalid endpoint',
      { OTEL_EXPORTER_OTLP_ENDPOINT: 'secret@collector:4318' },
      undefined,
      'OTEL_EXPORTER_OTLP_ENDPOINT',
    ],
    [
      'disables exporting with a warning if the client key is not a file',
      { ...endpoint, OTEL_EXPORTER_OTLP_CLIENT_KEY: '-----BEGIN secret' },
      undefined,
      'OTEL_EXPORTER_OTLP_CLIENT_KEY',
    ],
    [
      'ignores malformed headers with a warning',
      { ...endpoint, OTEL_EXPORTER_OTLP_HEADERS: 'Authorization: secret' },
      url,
      'OTEL_EXPORTER_OTLP_HEADERS',
    ],
    [
      'ignores an unsupported sampler with a warning',
      { ...endpoint, OTEL_TRACES_SAMPLER: 'traceidratio' },
      url,
      'OTEL_TRACES_SAMPLER',
    ],
    [
      'ignores OTEL_BSP_MAX_QUEUE_SIZE with a warning',
      { ...endpoint, OTEL_BSP_MAX_QUEUE_SIZE: '1' },
      url,
      'OTEL_BSP_MAX_QUEUE_SIZE',
    ],
  ])('%s', (_, environment, expected, ...ignored) => {
    const logged = new Map<string, string>()

    expect(readOtlpSettings(environment, (name, reason) => logged.set(name, reason))?.url).toBe(expected)
    expect([...logged.keys()]).toEqual(ignored)
    expect([...logged.values()].join()).not.toContain('secret')
  })
})

const settings = {
  installation: 'shop',
  destinations: { hook: { type: 'webhook', url: 'https://localhost' } },
} as const

it('tracing is disabled without OpenTelemetry variables or a registered SDK', async () => {
  expect(await new RelayTracing(settings, new RecordingTelemetry(), new TestClock()).observer()).toBeUndefined()
})

/** The clock is frozen, so a flush that returns can't have waited for its timeout. */
async function setUpExport(environment: Environment = {}, tls?: ServerOptions) {
  const collector = await startWebhookEndpoint(tls)
  const variables = {
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: collector.url,
    OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
    ...environment,
  }
  for (const [name, value] of Object.entries(variables)) {
    vi.stubEnv(name, value)
  }

  const [clock, logs] = [new TestClock(), new RecordingTelemetry()]
  const tracing = new RelayTracing(settings, logs, clock)
  const observer = await tracing.observer()
  onTestFinished(() => tracing.close())

  const event = outboundEvent({ headers: JSON.stringify({ traceparent: TRACEPARENT }) })
  const outcome = [event, { kind: 'delivered', messageId: 'm' }] as const
  const deliver = (count = 1) => observer?.onOutcomes('hook', new Array<typeof outcome>(count).fill(outcome))
  return {
    collector,
    clock,
    logs,
    tracing,
    deliver,
    spans: () => collector.requests.flatMap(({ body }) => spansIn(body)),
  }
}

it('the relay exports spans with the headers, service name and resource attributes from the environment', async () => {
  const { collector, tracing, deliver, spans, logs } = await setUpExport({
    OTEL_EXPORTER_OTLP_HEADERS: 'authorization=Basic%20a2V5==',
    OTEL_SERVICE_NAME: 'orders-relay',
    OTEL_RESOURCE_ATTRIBUTES: 'team=a%2Cb',
  })

  deliver()
  await tracing.flush()
  expect(collector.requests[0]?.headers).toMatchObject({ authorization: 'Basic a2V5==' })

  const resource = { 'service.name': 'orders-relay', team: 'a,b', 'outbox.installation': 'shop' }
  expect(spans()).toMatchObject([{ name: 'send hook', traceId: TRACE_ID, resource }])
  expect(logs.logs).toEqual([])
})

it('the relay exports spans to a collector that uses a private CA and requires a client certificate', async () => {
  const authority = await createCertificateAuthority()
  onTestFinished(() => authority.remove())
  const { cert, key, certFile, keyFile } = await authority.issue(['127.0.0.1'])
  const variables = {
    OTEL_EXPORTER_OTLP_CERTIFICATE: authority.certFile,
    OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE: certFile,
    OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY: keyFile,
  }
  const { tracing, deliver, spans } = await setUpExport(variables, { cert, key, ca: authority.cert, requestCert: true })

  deliver()
  await tracing.flush()

  expect(spans()).toHaveLength(1)
})

it('the relay logs setting-ignored if OTEL_RESOURCE_ATTRIBUTES is malformed', async () => {
  const { logs } = await setUpExport({ OTEL_RESOURCE_ATTRIBUTES: 'team=a,broken' })

  expect(logs.logged('setting-ignored')).toMatchObject([{ setting: 'OTEL_RESOURCE_ATTRIBUTES' }])
})

it("the relay switches to the application's OpenTelemetry SDK once that SDK is registered", async () => {
  const { tracing, collector } = await setUpExport()
  const { spans } = registerSdk()
  const event = outboundEvent({ headers: JSON.stringify({ traceparent: TRACEPARENT }) })

  ;(await tracing.observer())?.onOutcomes('hook', [[event, { kind: 'delivered', messageId: 'm' }]])
  await tracing.flush()

  expect(spans).toHaveLength(1)
  expect(collector.requests).toHaveLength(0)
})

it('flushing spans waits for an export request that was already in flight', async () => {
  const { collector, tracing, deliver, spans } = await setUpExport()

  deliver(512)
  await tracing.flush()

  expect(collector.requests).toHaveLength(1)
  expect(spans()).toHaveLength(512)
})

it('failed span exports are logged once per collector outage, without secrets', async () => {
  const { collector, clock, logs, tracing, deliver } = await setUpExport({ OTEL_EXPORTER_OTLP_HEADERS: 'key=token' })
  const exportWithStatus = async (status: number) => {
    collector.respond = (response) => response.writeHead(status, 'bad token').end('bad token')
    deliver()
    await tracing.flush()
  }
  for (const status of [401, 401, 200, 401]) {
    await exportWithStatus(status)
  }
  const line = { collector: `http://127.0.0.1:${collector.port}`, reason: 'the collector responded with HTTP 401' }

  expect(logs.logged('spans-lost')).toEqual([line])

  clock.advance(RECOVERED_MS)
  for (const status of [200, 401]) {
    await exportWithStatus(status)
  }
  expect(logs.logged('spans-lost')).toEqual([line, line])
})

it('flushing spans waits for a hanging collector at most once per minute', async () => {
  const { collector, clock, logs, tracing, deliver } = await setUpExport({ OTEL_EXPORTER_OTLP_TIMEOUT: '600000' })
  const responses: ServerResponse[] = []
  collector.respond = (response) => responses.push(response)
  const timeOut = async (requests: number, flush: () => Promise<void>) => {
    deliver()
    const ended = vi.fn()
    const flushing = flush().then(ended)

    await expect.poll(() => responses).toHaveLength(requests)
    expect(ended).not.toHaveBeenCalled()

    clock.advance(FLUSH_TIMEOUT_MS)
    await flushing
  }

  await timeOut(1, () => tracing.flush())
  deliver()
  await tracing.flush()
  clock.advance(NO_WAIT_MS)
  await timeOut(3, () => tracing.close())

  await expect.poll(() => responses.map(({ closed }) => closed)).toEqual([true, true, true])
  expect(logs.logged('spans-lost')).toHaveLength(1)
})

it('the relay drops new spans and logs spans-lost when the export queue is full', async () => {
  const { logs, tracing, deliver, spans } = await setUpExport()

  deliver(5000)
  await tracing.flush()

  // One request of 512 spans starts immediately, and the queue holds 4,096 more.
  expect(spans()).toHaveLength(512 + 4096)
  expect(logs.logged('spans-lost')).toMatchObject([
    { reason: '4096 spans are waiting, so new spans are being dropped' },
  ])
})
