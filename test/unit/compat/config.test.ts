import { describe, expect, it } from 'vitest'
import { upgradeConfig } from '../../../src/compat/config.js'
import { upgradeLocalConfig } from '../../../src/compat/local-config.js'

const buildCatchAllRoute = (to: string): object => ({ eventType: '*', to })
const orders = { eventType: 'Order*', to: 'queue' }

describe('a configuration from release 6b76a10', () => {
  it.each([
    ['a default destination', { routes: [orders], default: 'bus' }, { routes: [orders, buildCatchAllRoute('bus')] }],
    [
      'routes after a catch-all route',
      { routes: [buildCatchAllRoute('queue'), orders], default: 'bus' },
      { routes: [buildCatchAllRoute('queue')] },
    ],
    ['"public" as cluster.schema', { cluster: { schema: 'public' } }, { cluster: {}, schema: 'outbox' }],
    ['"managed-elsewhere" as its schema', { schema: 'managed-elsewhere' }, { schemaManagement: 'managed-elsewhere' }],
    [
      '"managed" as its schema and a custom cluster.schema',
      { schema: 'managed', cluster: { schema: 'billing' } },
      { schemaManagement: 'at-deployment', cluster: {}, schema: 'billing' },
    ],
    ['the removed keyRows setting', { relay: { keyRows: 1, claimRows: 2 } }, { relay: { claimRows: 2 } }],
    [
      '"managed" as its schema and failedRetentionDays',
      { schema: 'managed', failedRetentionDays: 3 },
      { schemaManagement: 'at-deployment', failedRetentionDays: 3 },
    ],
  ])('is upgraded with a warning if it has %s', (_, config, expected) => {
    const untouched = structuredClone(config)
    const { value, warnings } = upgradeConfig(config)

    expect(value).toEqual(expected)
    expect(warnings).not.toEqual([])
    expect(config).toEqual(untouched)
  })

  it.each([{ schema: 'managed' }, { schema: 'public' }, { routes: [orders] }, null])(
    'is left unchanged by outbox local if it is %j',
    (config) => {
      expect(upgradeLocalConfig(config)).toEqual({ value: config, warnings: [], environment: {} })
    },
  )

  it.each([
    [{ default: 'buss', destinations: { bus: {} } }, /^default is "buss".*: bus$/],
    [{ default: 7 }, /^default .*7/],
    [{ schema: 'a', cluster: { schema: 'b' } }, /^cluster.schema .*"b".*"a"/],
    [{ cleanupRows: 0 }, /^cleanupRows .*0/],
  ])('is rejected with the legacy property name in the error if it is %j', (config, message) => {
    expect(() => upgradeLocalConfig(config)).toThrow(message)
  })

  it('keeps its top-level relay settings and default bus when outbox local upgrades it', () => {
    const { value, environment } = upgradeLocalConfig({
      routes: [orders],
      retryCapMs: '2000',
      maxShards: 2,
      retentionSeconds: 60,
    })

    expect(value).toEqual({ routes: [orders, buildCatchAllRoute('bus')], relay: { retryCapMs: 2000 } })
    expect(environment).toEqual({ OUTBOX_RETENTION_SECONDS: '60' })
  })
})
