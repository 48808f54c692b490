import { expect, onTestFinished, test } from 'vitest'
import type { NewEvent } from '../../../src/client/drivers/shared/exports.js'
import { printError } from '../../support/telemetry/printed-error.js'
import type { DriverDatabase, DriverUnderTest } from './driver-contract.js'

const SECRET = 'DE89370400440532013000'

/** Libraries escape or encode the quote, the backslash and the accent in different ways. */
const event: NewEvent = {
  eventType: 'Forbidden',
  payload: { iban: SECRET, note: "it's $& \\ é" },
  headers: { account: SECRET },
}

/** Tests that the errors from our own statements can be logged. */
export function testPrintedErrors<Tx>(database: DriverDatabase, driver: DriverUnderTest<Tx>): void {
  const write = (events: readonly NewEvent[], schema?: string) =>
    driver.transaction((tx) => driver.createOutbox({ schema }).write(tx, events))

  async function violateConstraint(events: readonly NewEvent[]): Promise<unknown> {
    await database.query("ALTER TABLE outbox.events ADD CONSTRAINT house_rule CHECK (event_type <> 'Forbidden')")
    onTestFinished(async () => {
      await database.query('ALTER TABLE outbox.events DROP CONSTRAINT house_rule')
    })
    return write(events)
  }

  const failures = [
    { failure: 'a write to a missing schema', reason: /elsewhere|denied/, fail: () => write([event], 'elsewhere') },
    { failure: 'an event that violates a constraint', reason: /house_rule/, fail: () => violateConstraint([event]) },
    {
      failure: 'a batch that violates a constraint',
      reason: /house_rule/,
      fail: () => violateConstraint([{ ...event, idempotencyKey: SECRET }, event]),
    },
  ]
  const { eraseEvents } = driver
  if (eraseEvents !== undefined) {
    const fail = () => eraseEvents({ containing: SECRET, actor: 'job', reason: 'request 88', schema: 'elsewhere' })
    failures.push({ failure: 'an erasure in a missing schema', reason: /elsewhere/, fail })
  }

  test.for(failures)('the printed error for $failure has the reason but no data', async ({ fail, reason }) => {
    const printed = await fail().then(() => 'no error', printError)

    expect(printed).toMatch(reason)
    expect(printed).not.toContain(SECRET)
  })
}
