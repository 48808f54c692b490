// Covers what sqsHandler stores about a failure, with each database library. queue/record-failure.test.ts covers the
// routine, and the unit tests cover the time limits.
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { sqsHandler, sqsRecordHandler, type SqsRecord } from '../../src/client/drivers/shared/exports.js'
import { CONSUMER, PlanDatabase } from '../support/library/database.js'
import { createDrivers } from '../support/library/suites.js'

const database = await PlanDatabase.start()
const isMysql = database.engine === 'mysql'
const drivers = (await createDrivers(database, undefined)).filter(({ name }) => name !== 'joinTransaction')
const { inbox } = drivers[0]!

const QUEUE_ARN = 'arn:aws:sqs:us-east-1:000000000000:stock.fifo'
const SECRET = 'ann@example.com'
const THIS_FILE = expect.stringMatching(/^failure-recording\.test\.ts:\d+:\d+$/) as string

class StockError extends Error {}
const fail = () => Promise.reject(new StockError(`no stock for ${SECRET}`))

let eventId = ''
async function writeEvent(): Promise<string> {
  const id = crypto.randomUUID()
  await database.rival.query(`INSERT INTO outbox.events (id, event_type, payload) VALUES ('${id}', 'Paid', '{}')`)
  return id
}

function createRecord(attempt = 1, fields: object = {}): SqsRecord {
  return {
    messageId: crypto.randomUUID(),
    body: JSON.stringify({ specversion: '1.0', id: eventId, type: 'Paid', ...fields }),
    eventSourceARN: QUEUE_ARN,
    attributes: { MessageGroupId: 'order-42', ApproximateReceiveCount: String(attempt) },
  }
}

async function readFailures(id = eventId) {
  const { rows } = await database.api.databaseAs().execute({
    sql: `SELECT consumer, replay_id, attempts, CASE WHEN gave_up THEN 'gave-up' ELSE 'failing' END AS state,
      error_code, location, message, queue_arn FROM outbox.consumer_failures WHERE event_id = '${id}'`,
    repeatable: true,
  })
  return rows.map((row): Record<string, unknown> => ({ ...row, attempts: Number(row['attempts']) }))
}

await database.rival.query('CREATE TABLE customers (email varchar(99), CONSTRAINT one_email UNIQUE (email))')
await database.rival.query(`INSERT INTO customers VALUES ('${SECRET}')`)

beforeEach(async () => {
  eventId = await writeEvent()
  vi.stubEnv('OUTBOX_MAX_RECEIVE_COUNT', '3')
  const log = vi.spyOn(console, 'error').mockReturnValue()
  onTestFinished(() => {
    log.mockRestore()
    vi.unstubAllEnvs()
  })
})

describe.for(drivers)('a failure with $name', (driver) => {
  const deliver = (effect: (tx: unknown) => Promise<unknown>, context?: unknown) =>
    sqsHandler(driver.inbox, { Paid: (_, tx) => effect(tx) })({ Records: [createRecord()] }, context)

  it('is recorded although its changes are rolled back', async () => {
    await deliver(async (tx) => {
      await driver.send(tx, "INSERT INTO marks VALUES (1, 'row')")
      throw new StockError(`no 📦 for 'Ann' \\ \0 \ud800`)
    })

    expect(await database.storedBy(1)).toEqual([])
    expect(await readFailures()).toEqual([
      {
        consumer: CONSUMER,
        replay_id: '',
        attempts: 1,
        state: 'failing',
        error_code: 'StockError',
        location: THIS_FILE,
        message: `no 📦 for 'Ann' \\   \ufffd`,
        queue_arn: QUEUE_ARN,
      },
    ])
  })

  it('names a violated constraint, but not the value', async () => {
    await deliver((tx) => driver.send(tx, `INSERT INTO customers VALUES ('${SECRET}')`))

    const [failure] = await readFailures()
    expect(failure?.['error_code']).toBe(isMysql ? 'SqlError:1062' : 'SqlError:23505')
    expect(failure?.['message']).toContain('one_email')
    expect(JSON.stringify(failure)).not.toContain('example.com')
  })

  it("omits a database's message that quotes a value", async () => {
    await deliver((tx) => driver.send(tx, isMysql ? `SET time_zone = '${SECRET}'` : `SELECT to_tsquery('${SECRET} x')`))

    const [failure] = await readFailures()
    expect(failure?.['message']).toContain(isMysql ? 'SQLSTATE HY000, error 1298' : 'SQLSTATE 42601')
    expect(JSON.stringify(failure)).not.toContain('example.com')
  })

  it('is recorded while a handler that timed out is still running', async () => {
    const hanging = Promise.withResolvers<null>()
    onTestFinished(() => hanging.resolve(null))
    // Only the handler's limit is short, so that a slow machine has enough time to record the failure.
    const getRemainingTimeInMillis = vi.fn(() => 60_000).mockReturnValueOnce(1_200)

    await deliver(() => hanging.promise, { getRemainingTimeInMillis })

    expect(await readFailures()).toMatchObject([{ error_code: 'HandlerTimedOut' }])
  })
})

describe('sqsHandler', () => {
  it('records that it gave up only on the last receive', async () => {
    const handler = sqsHandler(inbox, { Paid: fail })

    await handler({ Records: [createRecord(2)] })
    expect(await readFailures()).toMatchObject([{ attempts: 2, state: 'failing' }])

    await handler({ Records: [createRecord(3)] })
    expect(await readFailures()).toMatchObject([{ attempts: 3, state: 'gave-up' }])
  })

  it('records a message that waits behind a failure only on its last receive', async () => {
    const id = await writeEvent()
    const handler = sqsHandler(inbox, { Paid: fail })

    await handler({ Records: [createRecord(2), createRecord(2, { id })] })
    expect(await readFailures(id)).toEqual([])

    await handler({ Records: [createRecord(3), createRecord(3, { id })] })
    expect(await readFailures(id)).toMatchObject([{ error_code: 'NotTried', state: 'gave-up', message: null }])
  })

  it("keeps an earlier error if the event's record is locked", async () => {
    const handler = sqsHandler(inbox, { Paid: fail })
    await handler({ Records: [createRecord(1)] })

    await drivers[0]!.transaction(async (tx) => {
      await inbox.once(tx, eventId, () => Promise.resolve())
      await handler({ Records: [createRecord(2)] })
    })

    expect(await readFailures()).toMatchObject([{ attempts: 2, error_code: 'StockError' }])
  })

  it('records a replay under its own ID', async () => {
    const replayid = crypto.randomUUID()

    await sqsHandler(inbox, { Paid: fail })({ Records: [createRecord(1, { replayid })] })

    expect(await readFailures()).toMatchObject([{ replay_id: replayid }])
  })

  it('records an event that has no handler', async () => {
    await sqsHandler(inbox, {})({ Records: [createRecord()] })

    expect(await readFailures()).toMatchObject([
      { error_code: 'Configuration', message: expect.stringContaining('Paid has no handler') as string },
    ])
  })

  it('records a failure under the deployed name if the inbox has another one', async () => {
    vi.stubEnv('OUTBOX_CONSUMER', 'billing')

    await sqsHandler(inbox, { Paid: fail })({ Records: [createRecord()] })

    expect(await readFailures()).toMatchObject([{ consumer: 'billing', error_code: 'Configuration' }])
  })

  it('records a failure even if onFailure throws', async () => {
    const onFailure = () => {
      throw new Error('the logger is broken')
    }

    const handled = sqsHandler(inbox, { Paid: fail }, onFailure)({ Records: [createRecord()] })

    await expect(handled).rejects.toThrow('the logger is broken')
    expect(await readFailures()).toMatchObject([{ error_code: 'StockError' }])
  })

  it('omits the message if storeErrorMessages is false', async () => {
    await sqsHandler(inbox, { Paid: fail }, { storeErrorMessages: false })({ Records: [createRecord()] })

    expect(await readFailures()).toMatchObject([{ error_code: 'StockError', location: THIS_FILE, message: null }])
  })
})

describe('sqsRecordHandler', () => {
  it('records each of the messages that fail concurrently, and rethrows their errors', async () => {
    const ids = [eventId, await writeEvent(), await writeEvent()]
    const handler = sqsRecordHandler(inbox, { Paid: fail })

    await Promise.all(ids.map((id) => expect(handler(createRecord(3, { id }))).rejects.toThrow(StockError)))

    for (const id of ids) {
      expect(await readFailures(id)).toMatchObject([{ state: 'gave-up', message: `no stock for ${SECRET}` }])
    }
  })

  it('omits the message if storeErrorMessages is false', async () => {
    const handler = sqsRecordHandler(inbox, { Paid: fail }, { storeErrorMessages: false })

    await expect(handler(createRecord())).rejects.toThrow(StockError)

    expect(await readFailures()).toMatchObject([{ message: null }])
  })
})
