import { afterAll, beforeAll, expect, test } from 'vitest'
import { mutantsOfActions } from '../../rigs/mutants/actions.js'
import { mutated } from '../../rigs/mutants/mutant.js'
import { rulesOfTheQueue } from '../../rigs/mutants/queue.js'
import { startPostgres, type LocalPostgres } from '../../../src/local/postgres/server.js'
import { queueRig } from '../../support/database/queue-rig.js'
import { REROUTE_TARGET } from '../races/race-record.js'
import { runRace } from '../races/race.js'

// These tests check the race itself: it must notice each broken rule. One engine is enough for that, and PostgreSQL is
// faster.

const seed = Number(process.env['OUTBOX_SEED'] ?? Date.now() % 1_000_000)

let postgres: LocalPostgres
beforeAll(async () => {
  postgres = await startPostgres()
})
afterAll(() => postgres.stop())

const doubleClaim = /^(is leased twice|claimed while another relay held it)/

/**
 * The violation that shows each broken rule. An SQL error or a stuck queue would also follow from a mutant that cannot
 * run.
 */
const symptoms: Record<(typeof rulesOfTheQueue)[number]['name'], RegExp> = {
  'pass-an-earlier-event-of-the-key': /^out of order/,
  'seq-without-the-lock-of-its-key': /^out of order/,
  'claim-without-the-destination-lock': doubleClaim,
  'settle-without-the-lease': /^settled while another relay held it/,
  'claim-what-is-leased': doubleClaim,
  'wake-nobody': /^is parked, though it is the head of its key/,
}

const rules = [
  ...rulesOfTheQueue.map((rule) => ({ ...rule, symptom: symptoms[rule.name] })),
  {
    ...mutantsOfActions.find(({ name }) => name === 'reroute-past-a-moved-event')!,
    symptom: new RegExp(`^out of order: .* at ${REROUTE_TARGET} arrived`),
  },
]

test.each(rules)('the concurrency stress test detects the injected bug $name', { timeout: 300_000 }, async (rule) => {
  const { symptom } = rule
  const rig = queueRig(postgres.url(), (schema) => mutated(rule, schema))
  const allViolations: string[] = []

  // A busy machine gets little done in 2 s, so a race that misses the symptom is followed by one that is twice as long.
  for (let run = 0; run < 5 && !allViolations.some((violation) => symptom.test(violation)); run++) {
    const { violations } = await runRace({
      rig,
      seed: seed + run,
      seconds: 2 ** (run + 1),
      relays: 8,
      poison: 0,
      restarts: 0,
      stopAt: symptom,
    })
    allViolations.push(...violations)
  }

  expect(allViolations).toContainEqual(expect.stringMatching(symptom))
})
