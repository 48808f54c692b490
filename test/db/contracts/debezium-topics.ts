import { randomUUID } from 'node:crypto'
import { expect, it, onTestFinished } from 'vitest'
import type { FeedRecord } from '../../../src/core/model/debezium.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { createDebeziumStore } from '../../../src/store/debezium/debezium-store.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import type { DebeziumRig } from '../../support/database/debezium-rig.js'

/** Tests which topics the relay's role can write to, using the routine that every release calls. */
export function topicContract(rig: DebeziumRig): void {
  it('the outbox_relay role can write only to configured Debezium topics and the heartbeat topic', async () => {
    const username = `relay_${randomUUID().slice(0, 8)}`
    await rig.query(
      rig.engine === 'mysql'
        ? `CREATE USER ${username} IDENTIFIED BY 'any' DEFAULT ROLE outbox_relay`
        : `CREATE ROLE ${username} LOGIN PASSWORD 'any' IN ROLE outbox_relay`,
    )
    const url = Object.assign(
      new URL(rig.url),
      { username, password: 'any' },
      rig.engine === 'mysql' && { pathname: '/' },
    )
    const relay = openDatabase({ kind: 'direct', url: url.href })
    onTestFinished(() => relay.close())

    const name = rig.engine === 'mysql' ? mysqlRoutines.hand_over_records : 'hand_over_records'
    const handOver = (topic: string, record: FeedRecord) =>
      relay.execute({
        sql: `SELECT outbox.${name}(:topic, :records) AS done`,
        parameters: { topic, records: JSON.stringify([record]) },
        repeatable: false,
      })

    await rig.deploy({ cdc: { type: 'debezium', topic: 'removed' } })
    await rig.deploy({ cdc: { type: 'debezium', topic: 'orders' } })
    await rig.takeFeed()

    const heartbeat = '__debezium-heartbeat.outbox-shop'
    await handOver('orders', { key: 'k', value: 'text' })
    await handOver('orders', { value: 'text', traceparent: '00-ab-01' })
    await handOver(heartbeat, { value: '{}' })
    const forbiddenRecords: readonly [string, FeedRecord][] = [
      ['payments', { value: '{}' }],
      ['removed', { value: '{}' }],
      ['Orders', { value: '{}' }],
      ['orders/traced', { value: '{}', traceparent: '00-ab-01' }],
      [heartbeat, { value: 'text' }],
      [heartbeat, { value: '{}', key: 'k' }],
    ]

    for (const [topic, record] of forbiddenRecords) {
      await expect(handOver(topic, record)).rejects.toThrow(`no Debezium destination has the topic "${topic}"`)
    }
    expect((await rig.takeFeed()).map(({ route }) => route)).toEqual(['orders', 'orders/traced', heartbeat])

    const store = createDebeziumStore(relay, 'outbox')
    const shapedRecord = { shape: '0123abcd-000010000000', base64: 'AP8=', headers: { 1: 't1' } }
    await store.handOver('orders', [shapedRecord])

    await expect(store.handOver('payments', [shapedRecord])).rejects.toThrow('no Debezium destination has the topic')
    await expect(store.handOver(heartbeat, [shapedRecord])).rejects.toThrow('no Debezium destination has the topic')
    await expect(store.handOver('orders', [{ ...shapedRecord, shape: 'other' }])).rejects.toThrow('Debezium')
    expect((await rig.takeFeed()).map(({ route }) => route)).toEqual([`orders/${shapedRecord.shape}`])
  })
}
