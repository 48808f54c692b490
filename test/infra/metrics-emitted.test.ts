import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { MetricName } from '../../src/core/ports/index.js'
import { metricCatalog, metricNamespace } from '../../src/telemetry/metrics.js'
import { AlarmRig } from './alarm-rig.js'
import { emittedValues, type EmittedValue } from '../support/deployment/alarm-evaluator.js'
import { listDimensionNames } from '../support/telemetry/dimension-names.js'

const names = Object.keys(metricCatalog) as MetricName[]

describe('the metrics of the bundled handlers', () => {
  let rig: AlarmRig
  const emitted: (EmittedValue & { readonly handler: string })[] = []
  const invoke = async (handler: 'relay' | 'monitor' | 'cleanup' | 'canary', event?: unknown) => {
    recordMetrics(handler, (await rig.invoke(handler, event)).logs)
  }
  const recordMetrics = (handler: string, logs: readonly string[]) => {
    emitted.push(...emittedValues(logs).map((value) => ({ ...value, handler })))
  }
  /** The metrics that were emitted while the outbox was empty. */
  let idleMetricNames: readonly string[]

  beforeAll(async () => {
    rig = await AlarmRig.start()
    await rig.begin()
    for (const handler of ['monitor', 'cleanup', 'relay'] as const) {
      await invoke(handler)
    }
    idleMetricNames = emitted.map(({ name }) => name)

    await rig.clients.execute(
      `INSERT INTO outbox.events (event_type, payload, headers, destination) VALUES ('Made', '{}', '{"cookie": ["x"]}', 'topic')`,
    )
    // Simulate a transaction that started an hour ago.
    await rig.clients.execute(
      `CREATE OR REPLACE FUNCTION outbox.horizon_holders(p_min_seconds integer, p_min_transactions integer)
       RETURNS TABLE (kind text, name text, user_name text, application text, seconds bigint, transactions bigint)
       LANGUAGE sql AS $$ SELECT 'session', '4711', 'ann', 'psql', 3600, 9 $$`,
    )
    await invoke('monitor')
    await invoke('relay')

    await rig.clients.insert('Made', '{}', 'queue')
    rig.stack.faults.set({ seed: 1, rules: [{ service: 'sqs', fault: { kind: 'entry-missing' }, times: 1 }] })
    await invoke('relay')

    rig.stack.faults.set({ rules: [{ service: 'scheduler', fault: { kind: 'error', name: 'AccessDeniedException' } }] })
    const queueUrl = rig.stack.description.queues['queue']!.replace(/queue$/, 'missing')
    const misconfiguredRelay = rig.configured('relay', {
      OUTBOX_DESTINATIONS: JSON.stringify({ queue: { type: 'sqs', queueUrl } }),
      OUTBOX_WAKE_UPS: JSON.stringify({ group: 'group', roleArn: 'role', monitorArn: 'monitor' }),
    })
    recordMetrics('relay', (await misconfiguredRelay.invoke()).logs)

    await rig.clients.execute(`INSERT INTO outbox.destinations (name, target) VALUES ('cdc', 'debezium:orders')`)
    await rig.clients.execute(
      `INSERT INTO outbox.refused_rows (source, event_id, reason) VALUES ('public.outbox', gen_random_uuid(), 'payload is missing')`,
    )
    await invoke('monitor')

    const writtenAt = new Date(Date.now() - 2000).toISOString()
    await invoke('canary', {
      'detail-type': 'OutboxCanary',
      detail: { specversion: '1.0', time: writtenAt, data: { installation: 'local', destination: 'bus' } },
    })
  }, 240_000)
  afterAll(() => rig.stop())

  it.each(names)('%s is emitted with the function, unit and dimensions that the metric catalog lists', (name) => {
    const { emittedBy, unit } = metricCatalog[name]
    const metricValues = emitted.filter((value) => value.name === name)

    expect(metricValues.length).toBeGreaterThan(0)
    expect(new Set(metricValues.map(({ handler }) => handler))).toEqual(new Set([emittedBy]))
    expect(new Set(metricValues.map((value) => value.unit))).toEqual(new Set([unit]))
    for (const { namespace, dimensions } of metricValues) {
      expect(namespace).toBe(metricNamespace)
      expect(Object.keys(dimensions).sort()).toEqual(listDimensionNames(name))
      expect(dimensions.service).toBe('local')
    }
  })

  it('idle handlers emit only the metrics that the catalog marks as whenIdle', () => {
    expect(new Set(idleMetricNames)).toEqual(new Set(names.filter((name) => metricCatalog[name].whenIdle)))
  })

  it('every emitted metric is in the catalog', () => {
    expect([...new Set(emitted.map(({ name }) => name))].filter((name) => !Object.hasOwn(metricCatalog, name))).toEqual(
      [],
    )
  })
})
