import type { TestConnection } from './connection.js'

const TIME_COLUMNS = {
  events: ['created_at', 'available_at'],
  queue: ['next_at', 'due_at', 'failed_at'],
  receipts: ['at'],
  inbox_events: ['handled_at'],
  consumer_failures: ['first_at', 'last_at'],
}
const JSON_COLUMNS = { meta: 'expected_consumers', event_scan: 'consumer_positions' }

/** Moves the times of events, inbox records and the check for missed events into the past. */
export async function passTime({ query, dialect }: TestConnection, ms: number): Promise<void> {
  for (const [table, columns] of Object.entries(TIME_COLUMNS)) {
    const changes = columns.map((column) => `${column} = ${column} - ${dialect.ms(ms)}`)
    await query(`UPDATE outbox.${table} SET ${changes.join()}`)
  }

  for (const [table, column] of Object.entries(JSON_COLUMNS)) {
    const [row] = await query<{ stored_json: string | null }>(`SELECT ${column} AS stored_json FROM outbox.${table}`)
    const json = row?.stored_json?.replaceAll(/(?<="(?:since|until|at)Ms":)\d+/g, (time) => String(Number(time) - ms))
    await query(`UPDATE outbox.${table} SET ${column} = $1`, [json ?? null])
  }
}
