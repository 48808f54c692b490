import { execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it } from 'vitest'
import type { OutboxStore } from '../../src/core/ports/index.js'
import { measureBacklog } from '../../src/core/relay/monitor-checks.js'
import { ProcessTelemetry } from '../../src/runtime/process/telemetry.js'
import { prometheusMetrics } from '../../src/telemetry/prometheus.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'

const bin = execFileSync('scripts/fetch-tool.sh', ['promtool', path.join(tmpdir(), 'outbox-tools')], {
  encoding: 'utf8',
}).trim()
const folder = createSuiteFolder()

function expectSuccess(args: readonly string[], input?: string): void {
  const { status, stdout, stderr } = spawnSync(path.join(bin, 'promtool'), args, { input, encoding: 'utf8' })
  expect(status, stdout + stderr).toBe(0)
}

function expectRules(input: readonly object[], check: object): void {
  const tests = [{ interval: '1m', input_series: input, promql_expr_test: [check] }]
  const file = path.join(folder, 'test.json')
  writeFileSync(file, JSON.stringify({ rule_files: [path.resolve('deploy/prometheus/outbox.rules.yml')], tests }))
  expectSuccess(['test', 'rules', file])
}

/** Each series has one value per minute, in promtool notation. */
const healthySeries = {
  outbox_relay_ready: '1x1500',
  outbox_unrouted_age_seconds: '0x1500',
  outbox_cleanup_behind: '0x1500',
}

it.each<[situation: string, series: Record<string, string>, time: string, alerts: string[]]>([
  ['no alert fires for a healthy day', {}, '25h', []],
  ['no alert fires for a brief backlog', { outbox_backlog_age_seconds: '0x7 90x2' }, '10m', []],
  [
    'OutboxBacklogAge fires once for a persistent backlog',
    { outbox_backlog_age_seconds: '90x10' },
    '10m',
    ['BacklogAge'],
  ],
  [
    'OutboxUnroutedAge fires once for an unrouted event',
    { outbox_unrouted_age_seconds: '90x10' },
    '10m',
    ['UnroutedAge'],
  ],
  ['OutboxFailedEvents fires once for a failed event', { outbox_failed_events: '0 1' }, '1m', ['FailedEvents']],
  ['OutboxLostEvents fires once for a lost event', { outbox_lost_events: '0 1' }, '1m', ['LostEvents']],
  ['OutboxRefusedRows fires once for a refused row', { outbox_refused_rows: '0 1' }, '1m', ['RefusedRows']],
  [
    'OutboxSuspectedEvents fires once for a poison event',
    { outbox_suspected_events: '0 1 stale' },
    '2m',
    ['SuspectedEvents'],
  ],
  ['no alert fires for a failover', { outbox_relay_ready: '1 0 0 1x9', outbox_errors_total: '0 5 10x9' }, '5m', []],
  [
    'OutboxRelaySilent and OutboxRelayErrors each fire once for a long outage',
    { outbox_relay_ready: '1 0x9', outbox_errors_total: '0+5x10' },
    '10m',
    ['RelaySilent', 'RelayErrors'],
  ],
  [
    'OutboxRelaySilent fires once for a process that has stopped',
    { outbox_relay_ready: '1 stale' },
    '10m',
    ['RelaySilent'],
  ],
  [
    'OutboxRelaySilent fires once for a process that never started',
    { outbox_relay_ready: '_' },
    '10m',
    ['RelaySilent'],
  ],
  ['no alert fires for one restart', { process_start_time_seconds: '0 60x10' }, '10m', []],
  ['OutboxRelayErrors fires once for a crash loop', { process_start_time_seconds: '0+60x10' }, '10m', ['RelayErrors']],
  [
    'OutboxMonitorSilent fires once for a failing monitor',
    { outbox_unrouted_age_seconds: '0 stale' },
    '10m',
    ['MonitorSilent'],
  ],
  ['no alert fires for a cleanup that is behind for hours', { outbox_cleanup_behind: '1x1500' }, '3h', []],
  [
    'OutboxCleanupOverdue fires once for a cleanup that is behind for a day',
    { outbox_cleanup_behind: '1x1500' },
    '25h',
    ['CleanupOverdue'],
  ],
  [
    'OutboxCleanupOverdue fires once for a failing cleanup',
    { outbox_cleanup_behind: '0 stale' },
    '25h',
    ['CleanupOverdue'],
  ],
  [
    'OutboxDebeziumLogDown fires once for a database log that Debezium cannot use',
    { outbox_debezium_log_down: '0 1' },
    '1m',
    ['DebeziumLogDown'],
  ],
  [
    'OutboxReplicationSlotDown fires once for a lost replication slot',
    { outbox_replication_slot_down: '1x5' },
    '5m',
    ['ReplicationSlotDown'],
  ],
  [
    'OutboxReplicationSlotLag fires once for a lagging replication slot',
    { outbox_replication_slot_lag_bytes: '2000000000x5' },
    '5m',
    ['ReplicationSlotLag'],
  ],
  ['a missing destination', { outbox_destinations_missing: '1 0' }, '1m', ['DestinationsMissing']],
])('with metrics from two relay processes, %s', (_, series, time, alerts) => {
  const input = Object.entries({ ...healthySeries, ...series }).flatMap(([name, values]) =>
    ['a', 'b'].map((instance) => ({
      series: `${name}{installation="shop",instance="${instance}"${name === 'outbox_errors_total' ? ',handler="relay"' : ''}}`,
      values,
    })),
  )
  const expected = alerts.map((name) => ({ labels: `{alertname="Outbox${name}"}`, value: 1 }))
  const check = { expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: time, exp_samples: expected }

  expectRules(input, check)
})

// A failed monitor run removes all of its gauges. The alert starts to fire 3 minutes after the first breach.
it.each<[situation: string, missed: string, monitor: string, firingMinutes: number]>([
  ['ignores a breach during a deployment', '0 1 1 stale', '0x30', 0],
  ['ignores a breach that the monitor fails to confirm', '0 1 stale', '0 0 stale', 0],
  ['fires until the events are recorded', '7x9 0x20', '0x30', 7],
  ['fires until the consumer is no longer declared', '7x9 stale', '0x30', 7],
  ['keeps firing through failed monitor runs', '7x9 stale _x10 7x9', '0x9 stale _x10 0x9', 28],
  ['stops firing a day after the last measurement', '7x9 stale', '0x9 stale', 7 + 1440],
])('OutboxMissedEvents %s', (_, missed, monitor, firingMinutes) => {
  const input = ['a', 'b'].flatMap((instance) => [
    { series: `outbox_missed_events{installation="shop",instance="${instance}",consumer="stock"}`, values: missed },
    {
      series: `outbox_missed_events{installation="shop",instance="${instance}",consumer="email"}`,
      values: '0x9 stale',
    },
    { series: `outbox_unrouted_age_seconds{installation="shop",instance="${instance}"}`, values: monitor },
  ])
  const expr = 'sum by (consumer) (count_over_time(ALERTS{alertname="OutboxMissedEvents",alertstate="firing"}[2d]))'
  const expected = firingMinutes === 0 ? [] : [{ labels: '{consumer="stock"}', value: firingMinutes }]

  expectRules(input, { expr, eval_time: firingMinutes > 30 ? '26h' : '30m', exp_samples: expected })
})

it("OutboxBacklogAge fires even for a destination that is missing from the relay process's configuration", async () => {
  const telemetry = new ProcessTelemetry({ installation: 'shop', destinations: {} })
  const backlog = {
    destination: 'unserved',
    configured: true,
    target: null,
    ageSeconds: 90,
    due: 1,
    failed: 0,
    suspected: 0,
  }
  const store = { backlog: () => Promise.resolve([backlog]) } as unknown as OutboxStore
  const deadline = { remainingMs: () => 1000 }

  await telemetry.replaceGauges('monitor', (monitor) => measureBacklog({ store, telemetry: monitor, deadline }))
  const input = [...telemetry.prometheusText(true).matchAll(/^(outbox_\S+) (\d+)$/gm)].map(([, series, value]) => ({
    series,
    values: `${value}x10`,
  }))

  const expr = 'count by (alertname, destination) (ALERTS{alertstate="firing"})'
  const expected = { labels: '{alertname="OutboxBacklogAge",destination="unserved"}', value: 1 }
  expectRules(input, { expr, eval_time: '10m', exp_samples: [expected] })
})

it("promtool accepts the relay process's metrics", async () => {
  const telemetry = new ProcessTelemetry({
    installation: 'shop',
    destinations: { hook: { type: 'webhook', url: 'https://localhost' } },
  })
  telemetry.metric('DeliveryLatency', 12, { destination: 'hook' })
  await telemetry.replaceGauges('monitor', (monitor) => {
    for (const name of prometheusMetrics) {
      monitor.metric(name, 1)
    }
    return Promise.resolve()
  })

  expectSuccess(['check', 'metrics'], telemetry.prometheusText(true))
})
