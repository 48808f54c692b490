import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { SpanKind } from '@opentelemetry/api'
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import { resourceFromAttributes } from '@opentelemetry/resources'
import { SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import pg from 'pg'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { pickFreePort } from '../../scripts/support/ports.js'
import { createInbox, createOutbox, eventHandler, fromVerifiedWebhook } from '../../src/client/drivers/pg.js'
import { inboxSql } from '../../src/store/migrate/schema-sql.js'
import { createTmpdir } from '../support/commands/leftovers.js'
import { runOutbox, startOutbox } from '../support/commands/outbox-command.js'
import { freshDatabase } from '../support/database/postgres.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { registerProvider, spansIn } from '../support/telemetry/tracing.js'
import { startWebhookEndpoint } from '../support/destinations/webhook-endpoint.js'

const pollOptions = { timeout: 60_000 }
const tools = path.join(tmpdir(), 'outbox-tools')
const bin = execFileSync('scripts/fetch-tool.sh', ['otel-collector', tools], { encoding: 'utf8' }).trim()
const database = await freshDatabase('otel')
const tempDir = await createTmpdir()
afterAll(() => tempDir.remove())

/** Starts the OpenTelemetry Collector, which decodes what it receives and writes it to a file. */
async function startCollector() {
  const [config, output] = [path.join(tempDir.directory, 'collector.json'), path.join(tempDir.directory, 'spans.jsonl')]
  const address = `127.0.0.1:${await pickFreePort()}`
  const service = { pipelines: { traces: { receivers: ['otlp'], exporters: ['file'] } } }
  const receivers = { otlp: { protocols: { http: { endpoint: address } } } }
  writeFileSync(config, JSON.stringify({ receivers, exporters: { file: { path: output } }, service }))

  const child = spawn(path.join(bin, 'otel-collector'), ['--config', config], { stdio: 'inherit' })
  const ended = once(child, 'close')
  onTestFinished(() => void child.kill('SIGKILL'))

  const url = `http://${address}`
  await Promise.race([vi.waitFor(() => fetch(url), pollOptions), ended])
  expect(child.exitCode).toBeNull()

  const stop = async (): Promise<string> => {
    child.kill('SIGTERM')
    await ended
    return readFileSync(output, 'utf8')
  }
  return { url, stop }
}

it("the OpenTelemetry Collector receives one trace from a service's request to a consumer's handler, across a retry", async () => {
  const collector = await startCollector()
  const exporter = new OTLPTraceExporter({ url: `${collector.url}/v1/traces` })
  const resource = resourceFromAttributes({ 'service.name': 'shop' })
  const provider = new TracerProvider({ resource, spanProcessors: [new SimpleSpanProcessor({ exporter })] })
  registerProvider(provider)
  const tracer = provider.getTracer('shop')

  const pool = new pg.Pool({ connectionString: database.url() }).on('error', () => undefined)
  onTestFinished(() => pool.end())

  const consumer = await startWebhookEndpoint()
  const handle = eventHandler(createInbox({ database: pool, consumer: 'stock' }), {
    OrderCreated({ data }) {
      if (consumer.requests.length === 1) {
        return Promise.reject(new RangeError(`cannot reserve ${JSON.stringify(data)}`))
      }
      tracer.startSpan('reserve stock').end()
      return Promise.resolve()
    },
  })
  consumer.respond = (response, { body, headers }) =>
    handle(fromVerifiedWebhook(body, headers)).then(
      () => response.writeHead(204).end(),
      (error: unknown) => response.writeHead(500).end(String(error)),
    )

  const file = path.join(tempDir.directory, 'outbox.json')
  const destinations = { stock: { type: 'webhook', url: consumer.url } }
  writeFileSync(file, JSON.stringify({ installation: 'shop', destinations, relay: longTimeouts }))
  const environment = { OUTBOX_DATABASE_URL: database.url(), OTEL_EXPORTER_OTLP_ENDPOINT: collector.url }
  expect((await runOutbox(['migrate', '--config', file], environment)).code).toBe(0)
  await database.query(inboxSql({ schema: 'outbox' }))

  const relay = startOutbox(['run', '--config', file, '--port', '0'], environment)
  onTestFinished(() => relay.signal('SIGKILL'))

  await tracer.startActiveSpan('POST /orders', { kind: SpanKind.SERVER }, async (span) => {
    const client = await pool.connect()
    await client.query('BEGIN')
    await createOutbox().write(client, [{ eventType: 'OrderCreated', payload: { email: 'zoe@example.com' } }])
    await client.query('COMMIT')
    client.release()
    span.end()
  })

  await expect.poll(() => database.query('SELECT 1 FROM outbox.receipts'), pollOptions).toHaveLength(1)
  relay.signal('SIGTERM')
  expect(await relay.ended).toMatchObject({ code: 0, out: expect.not.stringContaining('spans-lost') as string })
  await provider.shutdown()

  const collectorOutput = await collector.stop()
  const spans = collectorOutput.trim().split('\n').flatMap(spansIn)
  const lines = spans.map(({ resource: { 'service.name': service }, name, parentSpanId, attributes }) => {
    const parent = spans.find(({ spanId }) => spanId === parentSpanId)?.name ?? 'nothing'
    return [`${service}: ${name} in ${parent}`, attributes['outbox.attempt'], attributes['outbox.outcome']]
      .filter(Boolean)
      .join(', ')
  })

  expect(lines.sort()).toEqual([
    'outbox-relay: send stock in POST /orders, 1, retry',
    'outbox-relay: send stock in POST /orders, 2, delivered',
    'shop: POST /orders in nothing',
    'shop: process in POST /orders, failed',
    'shop: process in POST /orders, handled',
    'shop: reserve stock in process',
  ])
  expect(new Set(spans.map(({ traceId }) => traceId)).size).toBe(1)
  expect(collectorOutput).not.toMatch(/zoe|token/)
})
