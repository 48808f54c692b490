import { expect, test } from 'vitest'
import { PlanDatabase } from '../support/library/database.js'
import { play } from '../support/library/player.js'
import { brokenRules, describeCall } from '../support/library/rules.js'
import { createDrivers, familyNames, listSuites, type FamilyName } from '../support/library/suites.js'
import { findOvertakingCalls } from '../support/library/throttling.js'

// Runs generated service and consumer transactions through each driver. See docs/contributing/testing.md.

const database = await PlanDatabase.start()
const drivers = await createDrivers(database, process.env['OUTBOX_LIBRARY_RELEASE'])

const titles: Readonly<Record<FamilyName, string>> = {
  ordinary: "random transactions satisfy the writer's and inbox's invariants",
  'failed write': 'random transactions never commit without the events of a failed write',
  overlapping: "random transactions that don't await each call are stored whole",
  timeout: 'random transactions whose client gives up never commit a failed attempt',
  control: 'random transactions that try to end early take effect once or fail',
  throttled: 'random transactions with a throttled call are stored whole',
}

for (const family of familyNames) {
  for (const { driver, label, timeout, checkPlans } of listSuites(drivers, family)) {
    test(`${titles[family]} with ${label}`, { timeout }, () =>
      checkPlans(async (plan) => {
        const calls = await play(database, driver, plan)

        expect(brokenRules(calls), calls.map(describeCall).join('\n')).toEqual([])
      }),
    )
  }
}

// The stored rows don't show the order of their statements.
for (const { driver, label, timeout, checkPlans } of listSuites(drivers, 'throttled', 0.25)) {
  test(`a throttled call is never resent after a later call with ${label}`, { timeout }, () =>
    checkPlans(async (plan) => {
      await play(database, driver, plan)

      expect(findOvertakingCalls(database.api.requests)).toEqual([])
    }),
  )
}
