import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { PlanDatabase } from '../support/library/database.js'
import { mayDiffer } from '../support/library/intended-differences.js'
import { dependsOnTiming, readOutcome } from '../support/library/outcome.js'
import { play } from '../support/library/player.js'
import { brokenRules, describeCall } from '../support/library/rules.js'
import { createDrivers, familyNames, listSuites } from '../support/library/suites.js'
import { latestRelease } from '../upgrade/support/releases.js'

// Runs the plans of library.test.ts on this code and on the previous release. The rules allow more than one outcome for
// many plans, but a program can depend on the one that it gets. See docs/contributing/testing.md.

const previousRelease = process.env['OUTBOX_PREVIOUS_RELEASE'] ?? latestRelease

const database = await PlanDatabase.start()
const drivers = await createDrivers(database, process.env['OUTBOX_LIBRARY_RELEASE'])
const previousDrivers = await createDrivers(database, previousRelease)

for (const family of familyNames) {
  for (const { driver, label, timeout, checkPlans } of listSuites(drivers, family)) {
    const previousDriver = previousDrivers[drivers.indexOf(driver)]!

    test(`${family} plans have the same outcome as in ${previousRelease} with ${label}`, { timeout }, () =>
      checkPlans(async (plan) => {
        if (dependsOnTiming(plan)) {
          return
        }
        const previousCalls = await play(database, previousDriver, plan)
        const previousOutcome = await readOutcome(previousCalls)
        const calls = await play(database, driver, plan)
        const outcome = await readOutcome(calls)

        const report = [
          `In ${previousRelease}:`,
          ...previousCalls.map(describeCall),
          'Now:',
          ...calls.map(describeCall),
        ]
        if (!isDeepStrictEqual(outcome, previousOutcome) && mayDiffer(previousRelease, previousCalls)) {
          expect(brokenRules(calls), report.join('\n')).toEqual([])
        } else {
          expect(outcome, report.join('\n')).toEqual(previousOutcome)
        }
      }),
    )
  }
}
