import { expect, test } from 'vitest'
import { debeziumMetrics } from '../../src/telemetry/metrics.js'
import { runCli } from '../../src/cli/main.js'
import { prometheusMetrics, prometheusName } from '../../src/telemetry/prometheus.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { operatorRig } from '../support/commands/operator-rig.js'
import { parsePrometheus } from '../support/telemetry/prometheus.js'
import { failed } from '../support/database/queue-rig.js'

const rig = await operatorRig()
const { run, write, claim, settle, query, store, environment } = rig

test("outbox metrics serves the monitor's metrics until stopped or prints them with --once", async () => {
  await query("UPDATE outbox.meta SET installation = 'shop'")
  const stock = { name: 'stock', types: [{ eventType: 'OrderPaid', sinceMs: Date.now() + 7_200_000 }] }
  await query('UPDATE outbox.meta SET expected_consumers = $1', [
    JSON.stringify({ installation: 'shop', afterSeconds: 7200, consumers: [stock], removed: [] }),
  ])
  await write('OrderPaid')
  await settle('queue', await claim('queue'), failed)

  await write('OrderPaid', null, 2)
  await write('Unrouted')
  await query("UPDATE outbox.queue SET due_at = now() - interval '1 hour'")

  await store.recordPass({ id: 'c', kind: 'cleanup', totals: null })
  await store.recordPass({ id: 'c', kind: 'cleanup', totals: { deleted: 5, behind: true } })

  const stop = new AbortController()
  const terminal = fakeTerminal({ environment, stop: stop.signal })
  const serving = runCli(['metrics', '--port', '0'], terminal)
  await expect.poll(terminal.outText).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/metrics\n$/)

  const response = await fetch(terminal.outText().trim())
  expect(response.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8')
  const text = await response.text()

  stop.abort()
  expect(await serving).toBe(0)

  const series = parsePrometheus(text).map(({ name, labels, value }) => {
    expect(labels['installation']).toBe('shop')
    return `${name} ${labels['destination'] ?? labels['consumer'] ?? '-'} ${name.endsWith('_seconds') ? Math.floor(value / 3600) : value}`
  })
  expect(series).toEqual([
    'outbox_backlog_age_seconds bus 0',
    'outbox_backlog_age_seconds queue 1',
    'outbox_unrouted_age_seconds - 1',
    'outbox_failed_events - 1',
    'outbox_suspected_events - 0',
    'outbox_backlog_depth - 3',
    'outbox_lost_events - 0',
    'outbox_missed_events stock 0',
    'outbox_cleanup_behind - 1',
    'outbox_refused_rows - 0',
    'outbox_horizon_holders - 0',
  ])

  // The names must match the documented metrics.
  expect(new Set(parsePrometheus(text).map(({ name }) => name))).toEqual(
    new Set(prometheusMetrics.filter((name) => !debeziumMetrics.includes(name)).map(prometheusName)),
  )

  const { code, out } = await run('metrics', '--once')
  expect(code).toBe(0)
  expect(parsePrometheus(out)).toHaveLength(series.length)
})

test('outbox metrics omits metrics that an older schema does not support and prints a warning', async () => {
  await query('UPDATE outbox.meta SET schema_version = schema_version - 1')
  const { code, out, err } = await run('metrics', '--once')
  await query('UPDATE outbox.meta SET schema_version = schema_version + 1')

  expect(code).toBe(0)
  expect(out).toContain('outbox_backlog_depth')
  expect(out).not.toContain('outbox_refused_rows')
  expect(err).toMatch(/lost events and refused rows are not measured.*run "outbox migrate"/)
})

test.each(['metrics --once', 'status'])(
  "outbox %s warns only if the user can't read which consumers to check",
  async (command) => {
    const withRole = await run(...command.split(' '))
    // A custom role with column grants doesn't receive a column that a release adds.
    const columns = await query<{ column_name: string }>(
      `SELECT column_name FROM information_schema.columns
       WHERE table_schema = 'outbox' AND table_name = 'meta' AND column_name <> 'expected_consumers'`,
    )
    await query('REVOKE SELECT ON outbox.meta FROM outbox_operator, outbox_monitor')
    await query(
      `GRANT SELECT (${columns.map(({ column_name }) => column_name).join()}) ON outbox.meta TO outbox_operator`,
    )

    const withColumnGrants = await run(...command.split(' '))
    await query('GRANT SELECT (expected_consumers) ON outbox.meta TO outbox_operator')
    const withAdvisedGrant = await run(...command.split(' '))
    await query('GRANT SELECT ON outbox.meta TO outbox_operator, outbox_monitor')

    expect(withRole.err).toBe('')
    expect(withColumnGrants.code).toBe(0)
    expect(withColumnGrants.err).toMatch(/^outbox: missed events are not checked.*outbox\.meta\.expected_consumers/)
    expect(withAdvisedGrant.err).toBe('')
  },
)
