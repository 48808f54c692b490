import { expect, test } from 'vitest'
import { startRaceServer } from './race-server.js'
import { runRace } from './race.js'

// Promises 1, 2, 3, 4, 5 and 14: with everything at once that can go wrong.

const seed = Number(process.env['OUTBOX_SEED'] ?? Date.now() % 1_000_000)
const seconds = Number(process.env['OUTBOX_RACE_SECONDS'] ?? 4)

test(
  'services, relays, operators and deployments race each other, relays and the database are killed, answers are lost: every rule holds',
  { timeout: (2 * seconds + 100) * 1000 },
  async () => {
    const { server, rig, stop } = await startRaceServer()
    try {
      const restarts = server === undefined ? 0 : Math.ceil(seconds / 20)
      const { wrong, counts } = await runRace({ rig, server, seed, seconds, relays: 8, poison: 2, restarts })
      console.log(JSON.stringify({ OUTBOX_SEED: seed, OUTBOX_RACE_SECONDS: seconds, ...counts }))
      expect(wrong).toEqual([])
    } finally {
      await stop()
    }
  },
)
