import { afterAll, describe, expect, it } from 'vitest'
import { startMysql } from '../../src/local/mysql/server.js'
import { feedPublisherContract, handOverContract } from '../db/contracts/debezium-contract.js'
import { startDebeziumRig } from '../support/database/debezium-rig.js'
import { MYSQL_FOR_DEBEZIUM } from '../support/destinations/kafka-connect.js'
import { freshDatabase } from '../support/database/postgres.js'
import { delivered } from '../support/database/queue-rig.js'

// The `mysql` test project's server has no binary log or Performance Schema, so start a separate server.
const server = await startMysql({ settings: MYSQL_FOR_DEBEZIUM })
afterAll(() => server.stop())
const mysql = await startDebeziumRig(server.url('mysql'))
const postgres = await startDebeziumRig((await freshDatabase('debezium')).url())

describe('a MySQL writer', () => handOverContract(mysql))
feedPublisherContract(mysql)
feedPublisherContract(postgres)

it.each([
  ['hands no event to Debezium if its session disables the binary log', 'sql_log_bin = 0', 0],
  ['hands no event to Debezium if its session logs minimal row images', "binlog_row_image = 'MINIMAL'", 0],
  [
    'hands no event to Debezium at the READ UNCOMMITTED isolation level',
    "transaction_isolation = 'READ-UNCOMMITTED'",
    0,
  ],
  [
    'hands its event to Debezium despite safe updates, ANSI mode and a custom time zone and collation',
    "sql_safe_updates = 1, sql_mode = 'ANSI', time_zone = '+05:00', collation_connection = 'latin1_swedish_ci'",
    1,
  ],
])('a MySQL writer %s', async (_, settings, events) => {
  await mysql.deploy({ cdc: { type: 'debezium', topic: 'orders' } })
  await mysql.takeFeed()
  const session = await mysql.openSession()
  await session.query(`SET SESSION ${settings}`)

  await session.write('Made', settings)

  expect(await session.query('SHOW WARNINGS')).toEqual([])
  expect(await mysql.takeFeed()).toHaveLength(events)
})

it.each([mysql, postgres])(
  "events reach Debezium's feed table in commit order per key with concurrent writers and a relay on $engine",
  async (rig) => {
    await rig.deploy({ race: { type: 'debezium', topic: 'orders' } })
    await rig.takeFeed()

    const levels = [
      'READ COMMITTED',
      'READ COMMITTED',
      'READ COMMITTED',
      'REPEATABLE READ',
      'REPEATABLE READ',
      'SERIALIZABLE',
    ]
    const transactions = 150
    let activeWriters = levels.length
    let relayedCount = 0

    const write = async (level: string, writer: number): Promise<void> => {
      const session = await rig.openSession()
      const beginStatements = ['BEGIN', `SET TRANSACTION ISOLATION LEVEL ${level}`]
      for (let count = 0; count < transactions; count++) {
        for (const sql of rig.engine === 'mysql' ? beginStatements.toReversed() : beginStatements) {
          await session.query(sql)
        }
        await session.write('Made', `key-${(count * (writer + 1)) % 23}`, 2)
        await session.query('COMMIT')
      }
    }

    const runRelay = async (): Promise<void> => {
      for (;;) {
        const isLast = activeWriters === 0
        const events = await rig.claim('race', { leaseMs: 300_000 })
        if (isLast && events.length === 0) {
          return
        }

        await rig.store.handOver(
          'orders',
          events.map(({ id }) => ({ eventId: id, value: '{}' })),
        )
        await rig.settle('race', events, delivered)
        relayedCount += events.length
      }
    }

    await Promise.all([
      runRelay(),
      ...levels.map((level, writer) => write(level, writer).finally(() => activeWriters--)),
    ])

    const readReceiptsSortedBy = (column: string): Promise<unknown[]> =>
      rig.query(`SELECT r.seq
      FROM outbox.receipts r
      JOIN outbox.seen s ON s.event_id = CONCAT(r.event_id)
      ORDER BY r.ordering_key, ${column}`)
    const commitOrder = await readReceiptsSortedBy('r.seq')
    expect(commitOrder).toHaveLength(levels.length * transactions * 2)
    expect(await readReceiptsSortedBy('s.place')).toEqual(commitOrder)
    // Replays are ordered by receipt time.
    expect(await readReceiptsSortedBy('r.at')).toEqual(commitOrder)
    expect(relayedCount).toBeLessThan(commitOrder.length)
  },
)
