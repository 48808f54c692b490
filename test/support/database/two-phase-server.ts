import { afterAll } from 'vitest'
import { startPostgres } from '../../../src/local/postgres/server.js'

/** Starts a separate server that allows `PREPARE TRANSACTION`, and stops it after the file's tests. */
export async function startTwoPhaseServer() {
  const server = await startPostgres()
  afterAll(() => server.stop())

  const admin = await server.open('postgres')
  await admin.query('ALTER SYSTEM SET max_prepared_transactions = 1')
  await admin.close()
  await server.restart()
  return server
}
