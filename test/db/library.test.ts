import fc from 'fast-check'
import { expect, test } from 'vitest'
import { PlanDatabase } from '../support/library/database.js'
import { createPlanDrivers } from '../support/library/drivers.js'
import { plans } from '../support/library/plans.js'
import { play } from '../support/library/player.js'
import { brokenRules, describeCall } from '../support/library/rules.js'

// Runs generated service and consumer transactions through each driver. See docs/contributing/testing.md.

const database = await PlanDatabase.start()
const drivers = await createPlanDrivers(database)

const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const planCount = Number(process.env['OUTBOX_LIBRARY_PLANS'] ?? 500)
const shrinkMs = Number(process.env['OUTBOX_MODEL_SHRINK_SECONDS'] ?? 120) * 1000

for (const [index, driver] of drivers.entries()) {
  const numRuns = Math.ceil(planCount * driver.share)
  const timeout = shrinkMs + 30_000 + numRuns * 1_000

  test(
    `random transactions satisfy the writer's and inbox's invariants with ${driver.name} (OUTBOX_SEED=${seed})`,
    { timeout },
    async () => {
      let shrinkUntilMs = Infinity
      const property = fc.asyncProperty(plans, async (plan) => {
        if (Date.now() > shrinkUntilMs) {
          return
        }
        const calls = await play(database, driver, plan)
        const violations = brokenRules(calls)
        if (violations.length > 0) {
          shrinkUntilMs = Math.min(shrinkUntilMs, Date.now() + shrinkMs)
        }

        expect(violations, calls.map(describeCall).join('\n')).toEqual([])
      })
      // Each driver gets different plans.
      await fc.assert(property, { seed: seed + index, numRuns, plugins: [fc.unbiased()], includeErrorInReport: true })
    },
  )
}
