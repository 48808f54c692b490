import { afterAll, beforeAll, expect, test } from 'vitest'
import { mutated } from '../../rigs/mutants/mutant.js'
import { rulesOfTheQueue } from '../../rigs/mutants/queue.js'
import { startPostgres, type LocalPostgres } from '../../../src/local/postgres/server.js'
import { queueRig } from '../../support/queue-rig.js'
import { runRace } from '../races/race.js'

// The race of race.test.ts is worth something only if it notices each rule that is missing.
// This tests the race and not the store, so one engine is enough, and PostgreSQL gets more calls done in the same time.

const seed = Number(process.env['OUTBOX_SEED'] ?? Date.now() % 1_000_000)

let postgres: LocalPostgres
beforeAll(async () => {
  postgres = await startPostgres()
})
afterAll(() => postgres.stop())

test.each(rulesOfTheQueue)('the race goes wrong when a rule is taken away: $name', { timeout: 300_000 }, async (rule) => {
  const wrong: string[] = []
  // A busy machine gets little done in 2 s, so a race that finds nothing is followed by one that is twice as long.
  for (let run = 0; wrong.length === 0 && run < 5; run++) {
    const sql = (schema: string) => mutated(rule, schema)
    wrong.push(
      ...(
        await runRace({
          rig: queueRig(postgres.url(), sql),
          seed: seed + run,
          seconds: 2 ** (run + 1),
          relays: 8,
          poison: 0,
          restarts: 0,
        })
      ).wrong,
    )
  }
  expect(wrong).not.toEqual([])
})
