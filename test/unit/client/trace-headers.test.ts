import { runInThisContext } from 'node:vm'
import { context, INVALID_SPAN_CONTEXT, propagation, type SpanContext, trace } from '@opentelemetry/api'
import { suppressTracing, TraceState } from '@opentelemetry/core'
import { build } from 'esbuild'
import type { ClientBase } from 'pg'
import { expect, it, vi } from 'vitest'
import { createOutbox, type NewEvent } from '../../../src/client/drivers/pg.js'
import { maxHeadersBytes } from '../../../src/client/writer/validate-event.js'
import { registerSdk, SPAN_ID, TRACE_ID, TRACEPARENT } from '../../support/telemetry/tracing.js'

const active: SpanContext = { traceId: TRACE_ID, spanId: SPAN_ID, traceFlags: 1 }
const withSpan = <Value>(span: SpanContext, work: () => Value): Value =>
  context.with(trace.setSpanContext(context.active(), span), work)

/** Writes an event and returns the headers that the database receives. */
async function writeEvent(headers?: NewEvent['headers'], outbox = createOutbox()): Promise<unknown> {
  let stored: string | undefined
  const query = (sql: string, values: readonly string[]) => {
    stored = values[sql.split(/\(|, /).slice(1).indexOf('headers')]
    return Promise.resolve({ rows: [] })
  }
  await outbox.write({ query } as unknown as ClientBase, [{ eventType: 'A', payload: {}, headers }])
  return stored === undefined ? undefined : JSON.parse(stored)
}

it('the writer adds no trace headers without an OpenTelemetry SDK, without a span or while tracing is suppressed', async () => {
  expect(await writeEvent()).toBeUndefined()

  registerSdk()
  expect(await writeEvent()).toBeUndefined()
  expect(await withSpan(active, () => context.with(suppressTracing(context.active()), writeEvent))).toBeUndefined()
})

it('the writer adds the active trace context without its baggage', async () => {
  registerSdk()
  const headers = Object.freeze({ tenant: 't1' })
  const baggage = propagation.setBaggage(context.active(), propagation.createBaggage({ user: { value: 'zoe' } }))
  const traced = { ...active, traceState: new TraceState('vendor=1') }

  expect(await context.with(baggage, () => withSpan(traced, () => writeEvent(headers)))).toEqual({
    tenant: 't1',
    traceparent: TRACEPARENT,
    tracestate: 'vendor=1',
  })
})

it('the writer adds a traceparent header even if the active span is not sampled', async () => {
  registerSdk()

  expect(await withSpan({ ...active, traceFlags: 0 }, writeEvent)).toEqual({
    traceparent: `00-${TRACE_ID}-${SPAN_ID}-00`,
  })
})

it.each(['traceparent', 'TraceParent', 'trace-parent'])(
  "the writer keeps an event's own %s header without adding trace state",
  async (name) => {
    registerSdk()
    const traced = { ...active, traceState: new TraceState('vendor=1') }

    expect(await withSpan(traced, () => writeEvent({ [name]: 'mine' }))).toEqual({ [name]: 'mine' })
  },
)

it.each([
  ['all-zero IDs', INVALID_SPAN_CONTEXT],
  ['a truncated trace ID', { ...active, traceId: 'abc' }],
  ['a character that cannot be stored', { ...active, spanId: '\0'.repeat(16) }],
  ['no IDs', {}],
  ['a trace state that fails to serialize', { ...active, traceState: { serialize: () => JSON.parse('{') as string } }],
])('the writer ignores a trace context that has %s', async (_, span) => {
  registerSdk()

  expect(await withSpan(span as SpanContext, () => writeEvent({ tenant: 't1' }))).toEqual({ tenant: 't1' })
})

it('the writer drops tracestate before traceparent if the headers would exceed their limit', async () => {
  registerSdk()
  const traced = { ...active, traceState: new TraceState(`vendor=${'s'.repeat(100)}`) }
  const buildHeadersWithRoom = (bytes: number) => ({ a: 'x'.repeat(maxHeadersBytes - '{"a":""}'.length - bytes) })

  // The header needs 72 bytes: 55 for its value and 17 for `,"traceparent":""`.
  expect(await withSpan(traced, () => writeEvent(buildHeadersWithRoom(72)))).toEqual({
    ...buildHeadersWithRoom(72),
    traceparent: TRACEPARENT,
  })
  expect(await withSpan(traced, () => writeEvent(buildHeadersWithRoom(71)))).toEqual(buildHeadersWithRoom(71))
})

async function bundle(driver: string, names: string, format: 'esm' | 'cjs') {
  const { outputFiles, metafile } = await build({
    stdin: { contents: `export ${names} from './src/client/drivers/${driver}.ts'`, resolveDir: '.' },
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    platform: 'node',
    format,
    packages: 'external',
    // As in the build, package.json contributes only the version.
    plugins: [
      {
        name: 'version',
        setup: (pluginBuild) =>
          pluginBuild.onLoad({ filter: /package\.json$/ }, () => ({ contents: '{"version":"0.0.0"}', loader: 'json' })),
      },
    ],
  })
  const imports = Object.values(metafile.outputs).flatMap((output) => output.imports.map(({ path }) => path))
  return { code: outputFiles[0]!.text, imports }
}

const DRIVERS = ['pg', 'mysql2', 'drizzle', 'kysely', 'prisma', 'sql']

it.each(DRIVERS)('the %s entry point does not import OpenTelemetry', async (driver) => {
  expect((await bundle(driver, '*', 'esm')).imports.join()).not.toContain('@opentelemetry')
})

it("a bundled writer finds the application's trace context without loading OpenTelemetry", async () => {
  registerSdk()
  const module = { exports: {} as { createOutbox: typeof createOutbox } }
  const { code } = await bundle('pg', '{ createOutbox }', 'cjs')

  const load = vi.fn<(name: string) => object>(() => ({}))
  ;(runInThisContext(`(module, require) => { ${code} }`) as (...scope: object[]) => void)(module, load)

  expect(load.mock.calls.join()).not.toContain('@opentelemetry')
  expect(await withSpan(active, () => writeEvent(undefined, module.exports.createOutbox()))).toEqual({
    traceparent: TRACEPARENT,
  })
})
