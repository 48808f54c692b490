import fc from 'fast-check'
import { expect, test } from 'vitest'
import { PlanDatabase } from '../support/library/database.js'
import { createPlanDrivers, type Driver } from '../support/library/drivers.js'
import { earlyEndPlans, plans, restartPlans, type Plan } from '../support/library/plans.js'
import { play } from '../support/library/player.js'
import { brokenRules, describeCall } from '../support/library/rules.js'

// Runs generated service and consumer transactions through each driver. See docs/contributing/testing.md.

const database = await PlanDatabase.start()
const drivers = await createPlanDrivers(database)

const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const planCount = Number(process.env['OUTBOX_LIBRARY_PLANS'] ?? 500)
const shrinkMs = Number(process.env['OUTBOX_MODEL_SHRINK_SECONDS'] ?? 120) * 1000
/** The number of additional plans that end their transaction early, per ordinary plan. */
const EARLY_END_SHARE = 0.25

for (const [index, driver] of drivers.entries()) {
  // Each driver gets different plans.
  const driverSeed = seed + index
  const numRuns = Math.ceil(planCount * driver.share)
  const timeout = shrinkMs + 30_000 + numRuns * 1_000

  test(
    `random transactions satisfy the writer's and inbox's invariants with ${driver.name} (OUTBOX_SEED=${seed})`,
    { timeout },
    () => expectRulesHold(driver, plans, { seed: driverSeed, numRuns }),
  )

  // A joined transaction always belongs to the caller.
  if (driver.name !== 'joinTransaction') {
    const ownedPlans = driver.name === '/data-api' ? earlyEndPlans : earlyEndPlans.map(toConsumerPlan)
    test(
      `random transactions that end early are never repeated with ${driver.name} (OUTBOX_SEED=${seed})`,
      { timeout },
      () => expectRulesHold(driver, ownedPlans, { seed: driverSeed, numRuns: Math.ceil(numRuns * EARLY_END_SHARE) }),
    )
  }

  // No other driver retries a transaction that its callback restarted.
  if (driver.name === '/data-api') {
    test(
      `random transactions that restart are retried only if nothing was stored (OUTBOX_SEED=${seed})`,
      { timeout },
      () => expectRulesHold(driver, restartPlans, { seed: driverSeed, numRuns }),
    )
  }
}

/** With other libraries, we only own the inbox's transaction, and we can't stop a COMMIT after an ignored error. */
function toConsumerPlan(plan: Plan): Plan {
  return { ...plan, role: 'consumer', catchesErrors: false }
}

async function expectRulesHold(
  driver: Driver,
  arbitraryPlans: fc.Arbitrary<Plan>,
  options: { readonly seed: number; readonly numRuns: number },
): Promise<void> {
  let shrinkUntilMs = Infinity
  const property = fc.asyncProperty(arbitraryPlans, async (plan) => {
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
  await fc.assert(property, { ...options, plugins: [fc.unbiased()], includeErrorInReport: true })
}
