import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { PlanDatabase } from '../support/library/database.js'
import { limits } from '../support/library/limits.js'
import { readOutcome } from '../support/library/outcome.js'
import { play } from '../support/library/player.js'
import { brokenRules, describeCall } from '../support/library/rules.js'
import { createDrivers, listSuites, type Suite } from '../support/library/suites.js'
import { findOvertakingCalls } from '../support/library/throttling.js'

// Runs generated service and consumer transactions through each driver. See docs/contributing/testing.md.

const database = await PlanDatabase.start()
const drivers = await createDrivers(database, process.env['OUTBOX_LIBRARY_RELEASE'])

function expectRulesHold({ driver, checkPlans }: Suite): Promise<void> {
  return checkPlans(async (plan) => {
    const calls = await play(database, driver, plan)

    expect(brokenRules(calls), calls.map(describeCall).join('\n')).toEqual([])
  })
}

for (const suite of listSuites(drivers, 'ordinary')) {
  test(
    `random transactions satisfy the writer's and inbox's invariants with ${suite.label}`,
    { timeout: suite.timeout },
    () => expectRulesHold(suite),
  )
}

for (const suite of listSuites(drivers, 'overlapping')) {
  test(
    `random transactions that don't await each call are stored whole with ${suite.label}`,
    { timeout: suite.timeout },
    () => expectRulesHold(suite),
  )
}

for (const suite of listSuites(drivers, 'timeout')) {
  test(
    `random transactions whose client gives up never commit a failed attempt with ${suite.label}`,
    { timeout: suite.timeout },
    () => expectRulesHold(suite),
  )
}

for (const suite of listSuites(drivers, 'early end')) {
  test(`random transactions that end early are never repeated with ${suite.label}`, { timeout: suite.timeout }, () =>
    expectRulesHold(suite),
  )
}

for (const suite of listSuites(drivers, 'restart')) {
  test(
    `random transactions that restart are retried only if nothing was stored with ${suite.label}`,
    { timeout: suite.timeout },
    () => expectRulesHold(suite),
  )
}

for (const suite of listSuites(drivers, 'outside events')) {
  test(
    `random reruns that have lost their outside events are stopped with ${suite.label}`,
    { timeout: suite.timeout },
    () => expectRulesHold(suite),
  )
}

for (const suite of listSuites(drivers, 'throttled')) {
  test(
    `random transactions with a throttled call are stored whole with ${suite.label}`,
    { timeout: suite.timeout },
    () => expectRulesHold(suite),
  )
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

// The rules allow more than one outcome for some reruns, so they alone wouldn't show that a comment made a difference.
for (const family of ['outside events', 'restart'] as const) {
  for (const { driver, label, timeout, checkPlans } of listSuites(drivers, family, 0.25)) {
    test(`comments and strings don't change the outcome of a rerun (${family}) with ${label}`, { timeout }, () =>
      checkPlans(async (plan) => {
        const decorated = await readOutcome(await play(database, driver, plan))
        const plain = await readOutcome(await play(database, driver, { ...plan, comment: undefined, text: '' }))

        expect(decorated.calls).toEqual(plain.calls)
      }),
    )
  }
}

test.for(Object.entries(limits))('the manual states the %s limit', ([, { page, text }]) => {
  expect(readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8')).toContain(text)
})
