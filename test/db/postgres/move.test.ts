import { expect, it } from 'vitest'
import { documentSql, outboxDatabase } from '../../support/outbox-sql.js'

const database = await outboxDatabase('move')

it('the guide moves a table with status and attempts while a service writes into it: each event once, in order', async () => {
  const [service, person] = [await database.open(), await database.open()]
  await service.query(`CREATE TABLE old_outbox (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, event_type text, aggregate_id text,
    payload jsonb, status text DEFAULT 'pending', attempts int DEFAULT 0)`)
  const write = (type: string, status = 'pending') =>
    service.query(`INSERT INTO old_outbox (event_type, aggregate_id, payload, status) VALUES ($1, 'order-1', '{"n": 1}', $2)`, [
      type,
      status,
    ])
  await write('Sent', 'sent')
  await write('Failed', 'failed')
  await write('Pending')
  await service.query('BEGIN')
  await write('Uncommitted')

  const moved = person.query(documentSql('docs/guide/move-from-another-outbox.md', '### On PostgreSQL'))
  const waits = `SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`
  await expect.poll(() => database.query(waits)).toHaveLength(1)
  await service.query('COMMIT')
  await moved
  await write('Late')

  const events =
    'SELECT e.event_type, e.ordering_key, e.payload FROM outbox.events e JOIN outbox.queue q ON q.event_id = e.id ORDER BY q.seq'
  expect(await service.query(events)).toEqual(
    ['Failed', 'Pending', 'Uncommitted', 'Late'].map((event_type) => ({
      event_type,
      ordering_key: 'order-1',
      payload: '{"n": 1}',
    })),
  )
  expect(await service.query('SELECT status, count(*) AS n FROM old_outbox GROUP BY status ORDER BY status')).toEqual([
    { status: 'moved', n: 4 },
    { status: 'sent', n: 1 },
  ])
})
