// The procedure that stops a replay, with and without healthy events that match its period.
import { expect } from 'vitest'
import { fillInPlaceholders } from '../../commands/manual-steps.js'
import { type Incident, nothing, type Reader, type Row } from '../row.js'
import type { Shop } from '../shop.js'

const section = 'operate/incidents.md#Stop a replay'
const payment = { type: 'PaymentReceived', destination: 'billing', key: 'order-1' }

/**
 * Replays the payments. `meanwhile` runs before the replay ends, and returns how many healthy events the preview should
 * match.
 */
async function replayByMistake(shop: Shop, meanwhile: () => Promise<number>): Promise<Incident> {
  // Stop the relay until the pause so that any copy that arrives is the procedure's fault.
  shop.isRelayRunning = false
  await shop.run('outbox replay --destination billing --type PaymentReceived --again --reason mistake')
  const healthyCount = await meanwhile()

  const values: Record<string, string> = { name: 'billing', type: payment.type }
  const getCommand = ({ commands }: Reader, words: string) =>
    fillInPlaceholders(commands.find(({ code }) => code.includes(words))!.code, values)
  let copyCount = 0

  const stop = async () => {
    values['end'] = await shop.now()
    shop.isRelayRunning = true
  }
  const findReplay = async (reader: Reader) => {
    // Read the time as text, as an operator would copy it from a SQL client.
    const [replay] = await shop.database.query<{ replay_id: string; start: string; pending: string }>(
      `SELECT replay_id, CONCAT(start, '') AS start, pending FROM (${getCommand(reader, 'GROUP BY').replace(';', '')}) replays`,
    )
    Object.assign(values, { 'replay id': replay!.replay_id, start: replay!.start })
    copyCount = Number(replay!.pending)
  }
  const preview = async (reader: Reader) => {
    expect(Number.parseInt(await shop.run(getCommand(reader, '--dry-run')))).toBe(copyCount + healthyCount)
  }
  const discard = async (reader: Reader) => {
    if (healthyCount === 0) {
      return shop.run(getCommand(reader, '--dry-run').replace('--dry-run', '--reason "wrong replay"'))
    }
    const rows = await shop.database.query<{ event_id: string }>(getCommand(reader, 'SELECT event_id'))
    values['event ids'] = rows.map((row) => row.event_id).join(' ')
    return shop.run(getCommand(reader, '--id'))
  }
  return {
    values: { '<name>': 'billing' },
    prose: [
      [/press Ctrl-C/, stop],
      [/SELECT replay_id/, findReplay],
      [/outbox discard .* --dry-run/, preview],
      [/If the preview's count equals/, discard],
      [/SELECT event_id/, nothing],
      [/outbox discard .* --id/, nothing],
    ],
  }
}

/** Makes the scheduled events of one type due at `billing` and returns their number. */
async function makeDue({ database: { query, dialect } }: Shop, type: string): Promise<number> {
  const scheduled = `destination = 'billing' AND event_type = '${type}' AND due_at > ${dialect.now}`
  const { length } = await query(`SELECT 1 FROM outbox.queue WHERE ${scheduled}`)
  expect(length).toBeGreaterThan(0)
  await query(`UPDATE outbox.queue SET due_at = ${dialect.now}, next_at = ${dialect.now} WHERE ${scheduled}`)
  return length
}

export const wrongReplayRows: readonly Row[] = [
  {
    title: 'an accidental replay is stopped after a scheduled event of another type becomes due',
    section,
    cause: (shop) => replayByMistake(shop, () => makeDue(shop, 'InvoiceRequested').then(() => 0)),
  },
  {
    title: 'an accidental replay is stopped after a scheduled event becomes due and an open transaction commits',
    section,
    async cause(shop) {
      const commit = await shop.database.beginWithSnapshot()
      return replayByMistake(shop, async () => {
        const { insert } = shop
        shop.insert = (events) => shop.insertInto('outbox.events', 'event_type', events, commit)
        await shop.write(payment)
        shop.insert = insert
        // Only PostgreSQL sets `created_at` to the start of the transaction.
        return (await makeDue(shop, payment.type)) + (shop.database.isMysql ? 0 : 1)
      })
    },
  },
]
