import { randomUUID } from 'node:crypto'
import { expect, it } from 'vitest'
import { deadlineAfter } from '../../../src/core/model/deadline.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase } from '../../../src/db/data-api/database.js'
import { systemClock } from '../../../src/db/shared/system-clock.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { documentSql } from '../../support/outbox-sql.js'
import { startMysqlDataApi } from '../../support/mysql.js'

const schema = `move_${randomUUID().slice(0, 8)}`
const api = await startMysqlDataApi([schema])

it('the guide moves a table with status and attempts while a service writes into it: each event once, in order', async () => {
  const { clientConfig, resourceArn, secretArn, database } = api
  const outbox = createDataApiDatabase({ client: createRdsDataClient(clientConfig), resourceArn, secretArn, database })
  await migrate(outbox, { schema, clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) })

  const [service, person] = [await api.connect({ database }), await api.connect({ database, multipleStatements: true })]
  await service.query(`CREATE TABLE old_outbox (id BIGINT AUTO_INCREMENT PRIMARY KEY, event_type VARCHAR(255), aggregate_id VARCHAR(255),
    payload JSON, status VARCHAR(20) DEFAULT 'pending', attempts INT DEFAULT 0)`)
  const write = (type: string, status = 'pending') =>
    service.query(
      `INSERT INTO old_outbox (event_type, aggregate_id, payload, status) VALUES (?, 'order-1', '{"key": "🔑"}', ?)`,
      [type, status],
    )
  await write('Sent', 'sent')
  await write('Failed', 'failed')
  await write('Pending')
  const script = documentSql('docs/guide/move-from-another-outbox.md', '### On MySQL', schema)
  // a client that goes on after an error: nothing may be marked as moved that was refused
  await service.query(`INSERT INTO old_outbox (event_type, payload) VALUES ('Refused', '"encoded twice"')`)
  for (const statement of script.split(/;(?:\s--.*)?$/m).filter((text) => text.trim() !== ''))
    await person.query(statement).catch(() => undefined)
  expect(await api.query(`SELECT COUNT(*) AS n FROM ${database}.old_outbox WHERE status = 'moved'`)).toEqual([{ n: 0 }])
  await service.query(`DELETE FROM old_outbox WHERE event_type = 'Refused'`)
  await service.query('DROP TRIGGER mark_moved')
  await service.query('DROP TRIGGER pass_on')

  await service.beginTransaction()
  await write('Uncommitted')
  const moved = person.query(script)
  const locked = `SELECT id FROM information_schema.processlist WHERE id = ? AND state LIKE 'Waiting for table%'`
  await expect.poll(() => api.query(locked, [person.threadId])).toHaveLength(1)
  await service.commit()
  await moved
  await write('Late')

  const events = await api.query(
    `SELECT e.event_type, e.ordering_key, e.payload FROM ${schema}.events e JOIN ${schema}.queue q ON q.event_id = e.id ORDER BY q.seq`,
  )
  expect(events).toEqual(
    ['Failed', 'Pending', 'Uncommitted', 'Late'].map((event_type) => ({
      event_type,
      ordering_key: 'order-1',
      payload: '{"key": "🔑"}',
    })),
  )
  expect(await api.query(`SELECT status, COUNT(*) AS n FROM ${database}.old_outbox GROUP BY status ORDER BY status`)).toEqual([
    { status: 'moved', n: 4 },
    { status: 'sent', n: 1 },
  ])
})
