// Procedures that discard, retry or release events.
import { expect } from 'vitest'
import { type Reader, replacing, type Row, without } from '../row.js'
import type { Shop, ShopEvent } from '../shop.js'

/** Makes `billing` permanently reject an invoice, while a healthy copy is waiting at `archive`. */
async function failAnInvoice(shop: Shop) {
  const [failed] = await shop.write({ type: 'InvoiceRequested', key: 'order-1' })
  shop.targets.answers['billing'] = ({ data }) => (data.n === failed!.n ? 413 : 204)
  await shop.deliver()
  delete shop.targets.answers['billing']
  const id = await shop.idOf(failed!)
  return {
    values: { '<id>': id, '<event id>': id, '<name>': 'billing', '<key>': 'order-1', '<code>': 'Webhook413' },
    dropped: (event: ShopEvent) => (event === failed ? without(event.consumers, 'billing') : event.consumers),
    moved: (event: ShopEvent) =>
      event === failed ? replacing(event.consumers, 'billing', 'invoices') : event.consumers,
  }
}

const failedEvents = 'operate/runbook.md#Failed events'
const retryOrDiscard = 'operate/cli-tasks.md#Retry or discard a failed event'

const HOUR_MS = 3_600_000

/** Writes events as if the database's clock were an hour ahead. */
async function writeWhileClockIsAhead(shop: Shop) {
  const { query, dialect } = shop.database
  const [first] = await shop.writeBacklog({ type: 'OrderPlaced', destination: 'orders' })
  await shop.write({ type: 'OrderPlaced', key: 'order-1', destination: 'orders', isScheduled: true })

  const hour = dialect.ms(HOUR_MS)
  const [oldest] = await query<{ seq: string }>(
    `SELECT seq FROM outbox.queue WHERE event_id = '${await shop.idOf(first!)}'`,
  )
  const isAffected = `destination = 'orders' AND seq >= ${oldest!.seq}`
  await query(`UPDATE outbox.queue SET due_at = due_at + ${hour}, next_at = next_at + ${hour} WHERE ${isAffected}`)
  await query(
    `UPDATE outbox.events SET created_at = created_at + ${hour} WHERE id IN (SELECT event_id FROM outbox.queue WHERE ${isAffected})`,
  )
}

export const actionRows: readonly Row[] = [
  {
    title: 'the database clock ran ahead and was corrected',
    section: 'operate/incidents.md#The database clock ran ahead',
    async cause(shop) {
      await writeWhileClockIsAhead(shop)
      // Check before the scheduled events become due, which would also release the blocked keys.
      const checkOnlyScheduledEventsWait = () => {
        const handled = new Set(shop.consumer('orders').effects.map(({ data }) => data.n))
        const events = shop.committed.filter(({ consumers }) => consumers.includes('orders'))
        expect(events.filter(({ n }) => !handled.has(n))).toEqual(events.filter(({ isScheduled }) => isScheduled))
      }
      return {
        values: { '<time>': new Date(Date.now() + HOUR_MS + 60_000).toISOString() },
        afterwards: checkOnlyScheduledEventsWait,
      }
    },
  },
  {
    title: 'a service that wrote the wrong events is rolled back',
    section: 'operate/incidents.md#These events must not go out',
    async cause(shop) {
      // Stop the relay until the pause so that any wrong event that arrives is the procedure's fault.
      shop.isRelayRunning = false
      const start = await shop.now()
      const [first] = await shop.writeBacklog({ type: 'PriceChanged' })

      const values = { '<name>': ['orders', 'bus'], '<start>': start, '<end>': '', '--from': start }
      let firstCorrect = Infinity
      const rollBack = async () => {
        values['<end>'] = await shop.now()
        firstCorrect = shop.committed.length
        shop.isRelayRunning = true
      }

      return {
        values,
        prose: [[/Stop the service/, rollBack]],
        intended: ({ type, n, consumers }) =>
          type === 'PriceChanged' && n >= first!.n && n < firstCorrect ? [] : consumers,
      }
    },
  },
  {
    title: 'a failed event is retried or acknowledged',
    section: failedEvents,
    only: /outbox (retry|acknowledge)/,
    cause: failAnInvoice,
  },
  {
    title: 'a failed event is discarded',
    section: failedEvents,
    only: /outbox discard/,
    async cause(shop) {
      const { values, dropped } = await failAnInvoice(shop)
      return { values, intended: dropped }
    },
  },
  {
    title: 'a failed event is discarded and later replayed',
    section: failedEvents,
    only: /outbox (discard|replay)/,
    cause: async (shop) => ({
      ...(await failAnInvoice(shop)),
      reorderedAt: ['billing'],
    }),
  },
  {
    title: 'a failed event is released to unblock its ordering key',
    section: failedEvents,
    only: /outbox release/,
    async cause(shop) {
      const { values, dropped } = await failAnInvoice(shop)
      return { values, intended: dropped }
    },
  },
  {
    title: 'a released event is retried',
    section: failedEvents,
    only: /outbox retry/,
    async cause(shop) {
      const { values } = await failAnInvoice(shop)
      await shop.run('outbox release --key order-1 --destination billing --reason urgent')

      return { values, reorderedAt: ['billing'] }
    },
  },
  {
    title: 'a manually deleted event is listed and discarded',
    section: failedEvents,
    only: /outbox discard/,
    async cause(shop) {
      const [deleted] = await shop.write({ type: 'InvoiceRequested', key: 'order-1', destination: 'billing' })
      const id = await shop.idOf(deleted!)
      await shop.database.query(`DELETE FROM outbox.events WHERE id = '${id}'`)

      const listDeleted = async ({ commands }: Reader) => {
        const rows = await shop.database.query(commands.find(({ language }) => language === 'sql')!.code)
        expect(rows).toMatchObject([{ event_id: id, destination: 'billing', ordering_key: 'order-1' }])
      }

      return {
        values: { '<id>': id, '<name>': 'billing' },
        prose: [[/use this query/, listDeleted]],
        intended: (event) => (event === deleted ? [] : event.consumers),
      }
    },
  },
  {
    title: 'a failed event is rerouted to another destination',
    section: failedEvents,
    only: /outbox reroute/,
    async cause(shop) {
      const { values, moved } = await failAnInvoice(shop)
      return { values: { ...values, '<destination>': 'invoices' }, intended: moved }
    },
  },
  {
    title: 'a healthy event is suspected of crashing relays after a database outage',
    section: 'operate/runbook.md#Suspected events',
    async cause(shop) {
      const { query, dialect } = shop.database
      const [suspect] = await shop.write({ type: 'InvoiceRequested', key: 'order-1', destination: 'billing' })
      const id = await shop.idOf(suspect!)
      await query(
        `UPDATE outbox.queue SET crashes = 3, next_at = ${dialect.now} + ${dialect.ms(3_600_000)} WHERE event_id = '${id}'`,
      )
      return { values: { '<id>': id, '<name>': 'billing' } }
    },
  },
  { title: 'a failed event is found and retried', section: retryOrDiscard, cause: failAnInvoice },
  {
    title: 'a failed event is found and discarded',
    section: retryOrDiscard,
    only: /outbox (list|show)/,
    async cause(shop) {
      const { values, dropped } = await failAnInvoice(shop)
      return {
        values,
        prose: [
          [
            /`outbox discard` with the same options/,
            ({ commands, run }) =>
              run(commands.find(({ code }) => code.includes('retry'))!.code.replace('retry', 'discard')),
          ],
        ],
        intended: dropped,
      }
    },
  },
  {
    title: 'a large number of failed events is retried',
    section: 'reference/cli.md#Large actions',
    async cause(shop) {
      const { values } = await failAnInvoice(shop)
      shop.targets.answers['billing'] = () => 413
      await shop.writeBacklog({ type: 'PaymentReceived', destination: 'billing', key: undefined })
      await shop.deliver()
      delete shop.targets.answers['billing']

      return { values }
    },
  },
  {
    title: 'one of two unrouted event types is discarded',
    section: 'operate/runbook.md#Unrouted age',
    async cause(shop) {
      await shop.writeBacklog({ type: 'DebugNoted' })
      await shop.write({ type: 'CouponIssued' })
      return {
        values: { '<name>': '""', '<type>': 'DebugNoted' },
        afterwards: () => shop.deploy({}, { '*': ['invoices'] }),
        intended: ({ type, consumers }) => (type === 'CouponIssued' ? ['invoices'] : consumers),
      }
    },
  },
]
