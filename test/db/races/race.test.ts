import { expect, onTestFinished, test } from 'vitest'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { isMysql } from '../../support/database/engine.js'
import { queueRig, startQueueRig } from '../../support/database/queue-rig.js'
import { MIN_EVENTS, runRace } from './race.js'

// Covers promises 1, 2, 3, 4, 5 and 14.

const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const seconds = Number(process.env['OUTBOX_RACE_SECONDS'] ?? 4)

/** On PostgreSQL the race gets its own server, which it kills. On MySQL it uses the shared one. */
async function startServer() {
  if (isMysql) {
    return { rig: await startQueueRig('race'), restarts: 0 }
  }
  const server = await startPostgres()
  onTestFinished(() => server.stop())
  return { rig: queueRig(server.url()), server, restarts: Math.ceil(seconds / 20) }
}

test(
  'every invariant holds when services, relays, operators and deployments race under faults',
  { timeout: (2 * seconds + 160) * 1000 },
  async () => {
    const { violations, errors, counts } = await runRace({
      ...(await startServer()),
      seed,
      seconds,
      relays: 8,
      poison: 2,
    })
    console.log(JSON.stringify({ OUTBOX_SEED: seed, OUTBOX_RACE_SECONDS: seconds, ...counts }))

    expect({ violations, errors }).toEqual({ violations: [], errors: [] })
    expect(counts['committed']).toBeGreaterThanOrEqual(MIN_EVENTS)
    expect(counts['messages']).toBeGreaterThanOrEqual(MIN_EVENTS)
  },
)
