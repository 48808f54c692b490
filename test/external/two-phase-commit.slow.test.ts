import { expect, test } from 'vitest'
import { queueRig } from '../support/database/queue-rig.js'
import { startTwoPhaseServer } from '../support/database/two-phase-server.js'

const server = await startTwoPhaseServer()
const rig = queueRig(server.url())
await rig.reset([], [])

/** Generates an ID in a temporary table, and then writes an event in a separate, prepared transaction. */
async function writeAfterTemporaryId(eventType: string, sqlBeforeTransaction: string): Promise<void> {
  const session = await rig.openSession()
  await session.query('CREATE TEMPORARY TABLE staged (id serial)')
  await session.query('INSERT INTO staged DEFAULT VALUES')
  await session.query(sqlBeforeTransaction)

  await session.query('BEGIN')
  await session.query(`INSERT INTO outbox.events (event_type, payload) VALUES ('${eventType}', '{}')`)
  await session.query("PREPARE TRANSACTION 'order'")
  await session.query("COMMIT PREPARED 'order'")
}

const listEvents = (eventType: string) => rig.query(`SELECT id FROM outbox.events WHERE event_type = '${eventType}'`)

test("a write can't be prepared if saving lastval() reads a temporary table's sequence", async () => {
  await expect(writeAfterTemporaryId('Refused', 'SELECT 1')).rejects.toThrow('temporary objects')

  expect(await listEvents('Refused')).toEqual([])
})

test('a write can be prepared after DISCARD SEQUENCES', async () => {
  await writeAfterTemporaryId('Prepared', 'DISCARD SEQUENCES')

  expect(await listEvents('Prepared')).toHaveLength(1)
})
