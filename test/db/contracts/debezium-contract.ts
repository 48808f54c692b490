import { randomUUID } from 'node:crypto'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { MessageFormat } from '../../../src/core/model/event.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { connect } from '../../../src/destinations/debezium/connect.js'
import { renewDebeziumTrigger } from '../../../src/store/debezium/configure-debezium.js'
import { createDebeziumStore } from '../../../src/store/debezium/debezium-store.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import type { DebeziumRig } from '../../support/database/debezium-rig.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { cleanUpOnce, delivered, ids } from '../../support/database/queue-rig.js'
import { startTcpProxy } from '../../support/network/tcp-proxy.js'
import { prepareAll, publisherContract } from '../../e2e/publishers/publisher-contract.js'

const cdc = { type: 'debezium', topic: 'orders' } as const
const queue = { type: 'sqs', queueUrl: 'http://127.0.0.1/000000000000/queue' } as const
const LARGE = { payload: JSON.stringify(['x'.repeat(48_000)]) }
const LEVELS = ['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE']

/** Tests which events a writer hands to Debezium itself, on either engine. */
export async function handOverContract(rig: DebeziumRig): Promise<void> {
  const [writer, otherWriter] = [await rig.openSession(), await rig.openSession()]
  const takeFeedIds = async (): Promise<string[]> => (await rig.takeFeed()).map((row) => row.event_id)

  async function insert(
    columns: Readonly<Record<string, string>>,
    session: Pick<DebeziumRig, 'query'> = rig,
  ): Promise<string> {
    const row = { id: randomUUID(), event_type: 'Made', payload: '{}', ...columns }
    const values = Object.values(row)
    const placeholders = values.map((_, index) => `$${index + 1}`)
    await session.query(
      `INSERT INTO outbox.events (${Object.keys(row).join()}) VALUES (${placeholders.join()})`,
      values,
    )
    return row.id
  }

  /** Sets the isolation level for one transaction, as drivers do, before taking the snapshot. */
  async function begin(session: typeof writer, level: string): Promise<void> {
    const statements = ['BEGIN', `SET TRANSACTION ISOLATION LEVEL ${level}`]
    for (const sql of rig.engine === 'mysql' ? statements.toReversed() : statements) {
      await session.query(sql)
    }
    await session.query('SELECT COUNT(*) FROM outbox.audit')
  }

  async function outbox(...args: string[]): Promise<string> {
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: rig.url } })
    expect(await runCli(args, terminal), terminal.errText()).toBe(0)
    return terminal.outText()
  }

  describe('the hand_over trigger for Debezium', () => {
    beforeEach(async () => {
      for (const table of ['events', 'queue', 'leases', 'receipts', 'seen']) {
        await rig.query(`DELETE FROM outbox.${table}`)
      }
      await rig.deploy({ cdc })
    })
    afterEach(async () => {
      await Promise.all([writer.query('ROLLBACK'), otherWriter.query('ROLLBACK')])
    })

    it('hands matching events to Debezium so that cleanup waits only for their other destinations', async () => {
      await rig.deploy({ cdc, queue }, [
        { eventType: 'Made', to: ['cdc', 'queue'] },
        { eventType: '*', to: 'queue' },
      ])
      await rig.write('Other', 'k')
      const routedIds = [...(await rig.write('Made', 'k', 3)), ...(await rig.write('Made'))]

      expect(await takeFeedIds()).toEqual(routedIds)
      expect(await rig.claim('cdc')).toEqual([])
      expect(await rig.query('SELECT id FROM outbox.debezium_feed')).toEqual([])
      expect(await cleanUpOnce(rig.store, 0, 100)).toBe(0)

      await rig.settle('queue', await rig.claim('queue'), delivered)
      await expect
        .poll(() => cleanUpOnce(rig.store, 0, 100).then(() => rig.query('SELECT id FROM outbox.events')))
        .toEqual([])
    })

    it("keeps the session's last generated ID", async () => {
      const isMysql = rig.engine === 'mysql'
      const orders = isMysql ? 'outbox.orders' : 'orders'
      await writer.query(`CREATE TEMPORARY TABLE ${orders} (id SERIAL, note TEXT)`)
      await writer.query(`INSERT INTO ${orders} (note) VALUES ('a')`)
      // Advance the outbox's counters past the order's ID.
      await rig.write('Made', 'k', 2)
      await rig.takeFeed()

      const id = await insert({}, writer)

      expect(await takeFeedIds()).toEqual([id])
      const [row] = await writer.query(`SELECT ${isMysql ? 'LAST_INSERT_ID()' : 'lastval()'} AS id`)
      expect(Number(row?.['id'])).toBe(1)
    })

    it.each([
      { headers: { tenant: { header: 'Tenant-Id' } } },
      { format: 'binary' },
      { format: 'raw', contentType: 'application/vnd.shop+json' },
      { ownHeaders: false },
      { tombstones: true },
    ] as const)('leaves events queued for the relay if their destination has the options %j', async (options) => {
      await rig.deploy({ cdc: { ...cdc, ...options }, plain: { ...cdc, topic: 'plain' } })
      const written = await rig.write('Made', 'k', 2)

      expect((await rig.takeFeed()).map(({ route }) => route)).toEqual(['plain', 'plain'])
      expect(ids(await rig.claim('cdc'))).toEqual(written)
    })

    it("isn't recreated with stale settings if the destination changed while the trigger was missing", async () => {
      await rig.query(`DROP TRIGGER ${rig.engine === 'mysql' ? 'outbox.hand_over' : 'hand_over ON outbox.events'}`)
      await rig.deploy({ cdc: { ...cdc, tombstones: true } })
      const deadline = deadlineAfter(systemClock, 60_000)
      await renewDebeziumTrigger({ database: rig.database, schema: 'outbox', clock: systemClock, deadline })
      await insert({})

      expect(await takeFeedIds()).toEqual([])
    })

    it.each<MessageFormat>(['cloudevents', 'raw'])(
      'writes the same record as the relay in the %s format',
      async (format) => {
        await rig.deploy({ cdc: { ...cdc, format } })
        const written = [
          await insert({ created_at: '2026-01-01 23:59:59.9996', payload: 'null' }),
          await insert({
            ordering_key: 'é"\\\n\u0001\u001f/😀',
            aggregate_id: '',
            event_type: 'a"b',
            event_version: '-2',
          }),
          await insert({ aggregate_id: 'null', headers: '{ }', payload: ' { "a":1.10,\n"a":"\\u0041\uFFFF😀" } ' }),
          await insert({
            headers: '{"Z-Tenant" : "a, b: {c}", "traceParent":"00-ab-01","a-name-of-more-than-twenty-letters":""}',
          }),
          await insert({ headers: '{"traceparent":""}' }),
        ]
        const triggerRecords = await rig.takeFeed()
        expect(triggerRecords.map((row) => row.event_id)).toEqual(written)

        await rig.act('replay', { destination: 'cdc' })
        const events = (await rig.claim('cdc')).map((event) => ({
          ...event,
          eventType: event.eventType!,
          payload: event.payload!,
        }))
        const options = { source: 'shop', requestTimeoutMs: 60_000, store: createDebeziumStore(rig.database, 'outbox') }
        const publisher = connect({ ...cdc, format }, options).publisher(undefined)
        await publisher.publish(prepareAll(publisher, events))

        expect(await rig.takeFeed()).toEqual(triggerRecords)
      },
    )

    it('leaves events with an unsupported header, size or timestamp queued for the relay', async () => {
      await rig.deploy({ cdc: { ...cdc, maxBytes: 1024 } })
      const unusualHeaders = [
        '{"a":1}',
        '{"a":["b"]}',
        '{"a":{"b":"c"}}',
        '{"ID":"x"}',
        '{"-":"x"}',
        '{"a":"","A":""}',
        '{"a":"\\u0000"}',
      ]
      for (const headers of unusualHeaders) {
        await insert({ headers })
      }
      await insert({ payload: JSON.stringify(['x'.repeat(900)]) })
      await insert({ created_at: '0100-01-01' })

      expect(await takeFeedIds()).toEqual([])
      expect(await rig.claim('cdc')).toHaveLength(unusualHeaders.length + 2)
    })

    it('leaves a scheduled event queued but hands over a later event with the same ordering key', async () => {
      await rig.write('Made', 'k', 1, { inMs: 3_600_000 })
      const due = await rig.write('Made', 'k')
      expect(await takeFeedIds()).toEqual(due)
    })

    it('leaves events queued for the relay until earlier events with the same ordering key are delivered', async () => {
      const queued = [await insert({ ...LARGE, ordering_key: 'k' }), ...(await rig.write('Made', 'k', 2))]
      const claimed = await rig.claim('cdc')
      expect(ids(claimed)).toEqual(queued)

      await rig.settle('cdc', claimed, delivered)
      const next = await rig.write('Made', 'k')
      expect(await takeFeedIds()).toEqual(next)
    })

    it("doesn't hand over an event while a replayed, rerouted or unrouted event with the same key is queued", async () => {
      await rig.deploy({ cdc }, [{ eventType: 'Made', to: 'cdc' }])
      const first = await rig.write('Made', 'replayed')
      await rig.act('replay', { ids: first })
      await rig.act('reroute', { ids: await rig.write('Made', 'rerouted', 1, { destination: 'gone' }), to: 'cdc' })
      await rig.write('Unknown', 'unrouted')
      for (const key of ['replayed', 'rerouted', 'unrouted']) {
        await rig.write('Made', key)
      }

      expect(await takeFeedIds()).toEqual(first)
    })

    it.each(LEVELS)(
      "preserves order under %s if an earlier event with the same key was queued after the writer's snapshot",
      async (level) => {
        const key = randomUUID()
        await begin(writer, level)
        await begin(otherWriter, level)

        const large = await insert({ ...LARGE, ordering_key: key }, otherWriter)
        const writing = writer.write('Made', key, 2)
        await expect
          .poll(() => rig.query(rig.dialect.lockWait, [writer.backend]), { interval: rig.dialect.lockWaitEveryMs })
          .toHaveLength(1)

        await otherWriter.query('COMMIT')
        const later = await writing
        await writer.query('COMMIT')

        expect(ids(await rig.claim('cdc'))).toEqual([large, ...later])
      },
    )

    it.each(LEVELS)("doesn't block or fail unrelated writers or relays under %s", async (level) => {
      await insert({ ...LARGE, ordering_key: 'a' })
      await begin(writer, level)
      await begin(otherWriter, level)
      // Both transactions remain open, so a lock wait would hang the test.
      for (const [index, key] of ['a', 'b', 'c', 'd', null, null].entries()) {
        await expect((index % 2 === 0 ? writer : otherWriter).write('Made', key)).resolves.toHaveLength(1)
      }

      await rig.settle('cdc', await rig.claim('cdc'), delivered)
      await writer.query('COMMIT')
      await otherWriter.query('COMMIT')
      const shouldHandOver = level === 'READ COMMITTED' || (level === 'REPEATABLE READ' && rig.engine === 'mysql')

      expect(await takeFeedIds()).toHaveLength(shouldHandOver ? 5 : 0)
    })

    it("doesn't hand over events while the destination is paused", async () => {
      await outbox('pause', '--destination', 'cdc', '--reason', 'test')
      await rig.write('Made')
      await outbox('resume', '--destination', 'cdc', '--reason', 'test')
      const resumed = await rig.write('Made')

      expect(await takeFeedIds()).toEqual(resumed)
    })

    it.each([
      ['no destinations', '[]'],
      ['a queue with the same destination name', '[{"name": "cdc", "target": "queue"}]'],
    ])('stops handing over events when release 0.1.0 deploys %s', async (_, destinations) => {
      const configure = rig.engine === 'mysql' ? `CALL outbox.${mysqlRoutines.configure}` : 'SELECT outbox.configure'
      await rig.query(`${configure}($1, '[]')`, [destinations])
      await rig.write('Made', null, 1, { destination: 'cdc' })

      expect(await takeFeedIds()).toEqual([])
    })

    it("isn't dropped or recreated by a deployment until the last Debezium destination is removed", async () => {
      const sql = `SELECT 1 FROM information_schema.triggers WHERE trigger_schema = 'outbox' AND trigger_name = 'hand_over'`
      await begin(writer, 'READ COMMITTED')
      await writer.write('Made')
      await rig.deploy({ cdc })
      await writer.query('COMMIT')
      expect(await rig.query(sql)).toHaveLength(1)

      await rig.deploy({ cdc: queue })
      expect(await rig.query(sql)).toEqual([])
    })

    it('resumes handing over events when an interrupted deployment is rerun', async () => {
      await rig.query('DELETE FROM outbox.debezium_destinations')
      await rig.write('Made')
      await rig.deploy({ cdc })
      const restored = await rig.write('Made')

      expect(await takeFeedIds()).toEqual(restored)
    })

    it('is recreated from the stored settings after being dropped', async () => {
      await rig.query(
        rig.engine === 'mysql' ? 'DROP TRIGGER outbox.hand_over' : 'DROP TRIGGER hand_over ON outbox.events',
      )
      const deadline = deadlineAfter(systemClock, 60_000)
      await renewDebeziumTrigger({ database: rig.database, schema: 'outbox', clock: systemClock, deadline })
      const restored = await rig.write('Made')

      expect(await takeFeedIds()).toEqual(restored)
    })

    it('causes status, list and show to report an event as "handed to Debezium"', async () => {
      const id = await insert({})
      for (const args of [['status'], ['list'], ['show', id]]) {
        expect(await outbox(...args)).toContain('  handed to Debezium')
      }
      expect(await outbox('show', id)).not.toContain('delivered')
    })
  })
}

/** Runs the publishers' conformance suite, with the feed table as the destination. */
export function feedPublisherContract(rig: DebeziumRig): void {
  publisherContract(`Debezium on ${rig.engine}`, async () => {
    const proxy = await startTcpProxy(Number(new URL(rig.url).port))
    const database = openDatabase({ kind: 'direct', url: proxy.url(rig.url) })
    onTestFinished(() => database.close().then(() => proxy.stop()))
    await rig.deploy({ cdc })
    await rig.takeFeed()

    const options = { source: 'shop', requestTimeoutMs: 20_000, store: createDebeziumStore(database, 'outbox') }
    return {
      hasNoMessageIds: true,
      publisher: (format) => connect({ ...cdc, format }, options).publisher(undefined),
      arrived: async () => (await rig.takeFeed()).map((row) => ({ eventId: row.event_id, text: row.record_value })),
      async whileUnreachable(use) {
        proxy.refuse()
        await use().finally(() => proxy.restore())
      },
      async whileLosingReplies(use) {
        proxy.dropReply('hand_over_records')
        await use()
      },
    }
  })
}
