import * as fc from 'fast-check'
import { afterAll, test } from 'vitest'
import { examples } from '../rigs/model/examples.js'
import { plans, type Plan } from '../rigs/model/plans.js'
import { Player } from '../rigs/model/player.js'
import { rules, type Rule } from '../rigs/model/rules.js'
import { BrokenRules } from '../rigs/model/world.js'
import { engine, isMysql, prepareDatabaseUrl } from '../support/database/engine.js'

// Generated plans run against the outbox and a model of it. docs/contributing/testing.md explains how to extend them.

const player = await Player.open(engine, await prepareDatabaseUrl('model'))
afterAll(() => player.close())

const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const planCount = Number(process.env['OUTBOX_MODEL_PLANS'] ?? (isMysql ? 2 : 8))
const shrinkMs = Number(process.env['OUTBOX_MODEL_SHRINK_SECONDS'] ?? 120) * 1000
const timeout = shrinkMs + (examples.length + planCount) * 10_000

/** Running a plan checks all rules, so the tests share each result. */
const results = new Map<string, BrokenRules['errors']>()

async function getViolations(plan: Plan): Promise<ReadonlyMap<Rule, Error>> {
  const key = JSON.stringify(plan)
  const errors =
    results.get(key) ??
    (await player.play(plan).then(
      () => new Map<Rule, Error>(),
      (error: unknown) => {
        if (error instanceof BrokenRules) {
          return error.errors
        }
        throw error
      },
    ))
  results.set(key, errors)
  return errors
}

/** Fails with the shortest plan that fast-check finds in `shrinkMs` after the first one has broken the rule. */
async function expectToHold(rule: Rule): Promise<void> {
  let shrinkUntilMs = Infinity
  const property = fc.property(plans, async (plan) => {
    const error = Date.now() < shrinkUntilMs ? (await getViolations(plan)).get(rule) : undefined
    if (error === undefined) {
      return
    }
    shrinkUntilMs = Math.min(shrinkUntilMs, Date.now() + shrinkMs)
    throw error
  })
  const numRuns = examples.length + planCount
  await fc.assert(property, { seed, numRuns, examples: examples.map((plan) => [plan]) })
}

for (const rule of rules) {
  test(`${rule.name} (OUTBOX_SEED=${seed})`, { timeout }, () => expectToHold(rule))
}
