// A /data-api handler's changes commit together with its inbox record, or not at all.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { beforeEach, describe, expect, it } from 'vitest'
import { createDataApiDatabase, createInbox, type DataApiTransaction } from '../../src/client/drivers/data-api.js'
import { CONSUMER, PlanDatabase } from '../support/library/database.js'

const server = await PlanDatabase.start()
const options = { ...server.target, client: server.sdk }
const database = createDataApiDatabase(options)
const inbox = createInbox({ consumer: CONSUMER, database })

let id = 0
const insertRow = () => `INSERT INTO marks VALUES (${id}, 'row')`
const insertSeparately = (target = database) => target.execute({ sql: insertRow(), repeatable: false })
const handle = (effect: (tx: DataApiTransaction) => Promise<unknown>) => inbox.handle(`message/${id}`, effect)

beforeEach(() => {
  id++
})

describe("the inbox's database", () => {
  it.for<[string, () => Promise<unknown>]>([
    ['execute', () => insertSeparately()],
    ['transaction', () => database.transaction((tx) => tx.execute(insertRow()))],
    ['begin', () => database.begin()],
  ])("rejects a handler's call of %s", async ([, write]) => {
    const handled = handle(() => nextTurn().then(write))

    await expect(handled).rejects.toThrow("use the handler's tx, or pass repeatable: true to read")
    expect(await server.storedBy(id)).toEqual([])
  })

  it.for<[string, (tx: DataApiTransaction) => Promise<unknown>]>([
    ['a second database', () => insertSeparately(createDataApiDatabase(options))],
    ['a joined transaction', (tx) => database.joinTransaction(tx.transactionId).execute(insertRow())],
    [
      'another inbox',
      () => createInbox({ consumer: 'audit', database }).handle(`a/${id}`, (tx) => tx.execute(insertRow())),
    ],
  ])('lets a handler read, and write through %s', async ([, write]) => {
    await handle(async (tx) => {
      await database.execute({ sql: 'SELECT 1 AS n', repeatable: true })
      await write(tx)
    })

    expect(await server.storedBy(id)).toEqual(['row', 'record of message'])
  })

  it('accepts a concurrent request while a handler is running', async () => {
    let start!: () => void
    const request = new Promise<void>((resolve) => (start = resolve)).then(() => insertSeparately())

    await handle(() => {
      start()
      return request
    })

    expect(await server.storedBy(id)).toEqual(['row', 'record of message'])
  })

  it('accepts work that a handler scheduled for after its end', async () => {
    let laterWork: Promise<unknown> | undefined

    const handled: Promise<unknown> = handle(() => {
      laterWork = handled.then(() => insertSeparately())
      return Promise.resolve()
    })
    await handled
    await laterWork

    expect(await server.storedBy(id)).toEqual(['row', 'record of message'])
  })
})

describe('tx.commit()', () => {
  it.for<[string, (commit: Promise<void>) => Promise<void> | void]>([
    ['rethrows the error', (commit) => commit],
    ['catches the error', (commit) => commit.catch(() => undefined)],
    ["doesn't wait", (commit) => void commit.catch(() => undefined)],
  ])('fails in a handler that %s', async ([, finish]) => {
    const handled = handle(async (tx) => {
      await tx.execute(insertRow())
      await finish(tx.commit())
    })

    await expect(handled).rejects.toThrow(/a handler can't commit|did not commit/)
    expect(await server.storedBy(id)).toEqual([])
  })

  it('succeeds after inbox.once', async () => {
    const tx = await database.begin()

    await inbox.once(tx, `a/${id}`, () => tx.execute(insertRow()))
    await tx.commit()

    expect(await server.storedBy(id)).toEqual(['row', 'record of a'])
  })
})

it('the inbox retries its own insert after a lost response, and runs the handler once', async () => {
  server.api.inject({ match: 'inbox_events', fault: { kind: 'drop-reply' } })
  let runs = 0

  await handle((tx) => {
    runs++
    return tx.execute(insertRow())
  })

  expect(runs).toBe(1)
  expect(await server.storedBy(id)).toEqual(['row', 'record of message'])
})
