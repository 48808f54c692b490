import { inject } from 'vitest'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { queueRig, startQueueRig } from '../../support/queue-rig.js'

/** A server of its own, because the race kills it; on MySQL that of the run, which lives. */
export async function startRaceServer() {
  if ((inject('mysqlUrl') as string | undefined) !== undefined) {
    return { server: undefined, rig: await startQueueRig('race'), stop: () => Promise.resolve() }
  }
  const server = await startPostgres()
  return { server, rig: queueRig(server.url()), stop: () => server.stop() }
}
