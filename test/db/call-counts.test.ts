// Checks the performance page's figures for services and consumers against the calls that reach the Data API.
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { sqsHandler } from '../../src/client/inbox/sqs-handler.js'
import { sqsEvent } from '../../src/local/testing.js'
import { CALL_MS } from '../rigs/simulator/call-times.js'
import { PlanDatabase } from '../support/library/database.js'
import { createPlanDrivers, type Driver } from '../support/library/drivers.js'

const STATEMENT = "INSERT INTO marks VALUES (1, 'row')"
const EVENT = { eventType: 'OrderPlaced', orderingKey: 'order-1', payload: {} }

const database = await PlanDatabase.start()
const drivers = await createPlanDrivers(database)
const dataApi = drivers.find(({ name }) => name === '/data-api')!
const drizzle = drivers.find(({ name }) => name === 'Drizzle on the Data API')

/** Returns the current engine's figure in the row with this title. */
function getPublishedFigure(title: string): number {
  const rows = readFileSync('docs/reference/performance.md', 'utf8').split('\n')
  const cells = rows.find((row) => row.startsWith(`| ${title} |`))?.split('|')
  return Number(cells?.[database.engine === 'postgres' ? 2 : 3])
}

/** Counts the calls of a second run, because an instance's first run also inspects the database. */
async function countWarmCalls(run: () => Promise<unknown>): Promise<number> {
  await run()
  const callsBefore = database.api.requests.length

  await run()
  return database.api.requests.length - callsBefore
}

function write(events: Parameters<Driver['outbox']['write']>[1]): Promise<unknown> {
  return dataApi.transaction(async (tx) => {
    await dataApi.send(tx, STATEMENT)
    await dataApi.outbox.write(tx, events)
  })
}

async function consume(driver: Driver, { batchSize = 1, receiveCount = '1' } = {}): Promise<void> {
  const handler = sqsHandler(driver.inbox, { OrderPlaced: (_, tx) => driver.send(tx, STATEMENT) })
  const batch = sqsEvent(Array.from({ length: batchSize }, () => EVENT))
  for (const { attributes } of batch.Records) {
    Object.assign(attributes, { ApproximateReceiveCount: receiveCount })
  }

  const response = await handler(batch, { getRemainingTimeInMillis: () => 60_000 })
  expect(response.batchItemFailures).toEqual([])
}

describe('a service', () => {
  it.each([1, 10])(
    'makes the documented number of Data API calls to write events with a batch size of %i',
    async (length) => {
      const calls = await countWarmCalls(() => write(Array.from({ length }, () => EVENT)))

      expect(calls).toBe(getPublishedFigure('Calls per write transaction'))
    },
  )

  it('makes the documented number of Data API calls with a new idempotency key', async () => {
    const calls = await countWarmCalls(() => write([{ ...EVENT, idempotencyKey: randomUUID() }]))

    expect(calls).toBe(getPublishedFigure('Calls with a new idempotency key'))
  })
})

describe('a consumer', () => {
  it.each([1, 10])(
    'matches the documented Data API call count and throughput with batches of %i',
    async (batchSize) => {
      const calls = await countWarmCalls(() => consume(dataApi, { batchSize }))

      const callsPerEvent = calls / batchSize
      // One of the inbox's responses is padded. The handler's is small, and so is that of the inbox's INSERT on MySQL.
      const eventMs = CALL_MS.begin + CALL_MS.large + (callsPerEvent - 3) * CALL_MS.small + CALL_MS.commit
      const instanceRate = Math.floor(1000 / eventMs)
      expect(callsPerEvent).toBe(getPublishedFigure('Calls per consumed event'))
      expect(instanceRate).toBe(getPublishedFigure('Events per second per consumer instance or FIFO ordering key'))
    },
  )

  it('makes the documented number of Data API calls to retry an event', async () => {
    const calls = await countWarmCalls(() => consume(dataApi, { receiveCount: '2' }))

    expect(calls).toBe(getPublishedFigure('Calls per retried event'))
  })

  it.runIf(database.engine === 'postgres')('makes one additional Data API call per event with Drizzle', async () => {
    const calls = await countWarmCalls(() => consume(drizzle!))

    expect(calls).toBe(getPublishedFigure('Calls per consumed event') + 1)
  })
})
