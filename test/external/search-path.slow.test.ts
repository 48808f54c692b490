import { expect, test } from 'vitest'
import { plantMarkers } from '../support/database/markers.js'
import { startPgBouncer } from '../support/database/pgbouncer.js'
import { freshDatabase } from '../support/database/postgres.js'

const db = await freshDatabase('search_path')
const { master, callsOfCommands } = await plantMarkers(db)
const { url } = await startPgBouncer(db.url(master))

test("outbox migrate and outbox verify never call another user's SQL functions or operators behind PgBouncer", async () => {
  expect(await callsOfCommands({ OUTBOX_DATABASE_URL: url })).toEqual([])
})
