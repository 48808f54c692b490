import { describe, expect, it, vi } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/pg.js'
import { createTaggedDriver } from '../../../src/client/drivers/shared/tagged.js'

const failWrite = (error: unknown, payload: unknown = {}) =>
  createOutbox()
    .write({ query: vi.fn<() => unknown>().mockRejectedValue(error) } as never, [{ eventType: 'Paid', payload }])
    .catch((thrown: unknown) => thrown)

describe("a library's error from a write", () => {
  it('keeps its identity and the values of its hidden properties', async () => {
    const error = Object.assign(new TypeError('failed'), { code: '23514', sql: 'INSERT', detail: 'Failing row' })

    expect(await failWrite(error)).toBe(error)

    expect(Object.keys(error)).toEqual(['code'])
    expect(error.sql).toBe('INSERT')
    expect(error.detail).toBe('Failing row')
  })

  it('still shows the sessions in a deadlock', async () => {
    const error = Object.assign(new Error('deadlock detected'), { code: '40P01', detail: 'Process 7 waits' })

    await failWrite(error)

    expect(Object.keys(error)).toEqual(['code', 'detail'])
  })

  it("keeps the server's message if a short payload occurs in it", async () => {
    expect(await failWrite(new Error('violates rule_1'), 1)).toMatchObject({ message: 'violates rule_1' })
  })

  const circular = new Error('failed')
  circular.cause = circular
  const getter = () => {
    throw new Error('no cause')
  }
  it.each([
    ['is frozen', Object.freeze(Object.assign(new Error('failed'), { sql: 'INSERT' }))],
    ['is its own cause', circular],
    ['has a getter that throws', Object.defineProperty(new Error('failed'), 'cause', { get: getter })],
    ["isn't an object", 'failed'],
  ])('is rethrown if it %s', async (_, error) => {
    expect(await failWrite(error)).toBe(error)
  })
})

it('leaves the error from a statement without event data unchanged', async () => {
  const error = Object.assign(new Error('failed'), { sql: 'SELECT 1' })
  const driver = createTaggedDriver({ only: 'postgres', requireOpen() {}, query: () => Promise.reject(error) })

  await expect(driver.run({}, { sql: 'SELECT :id', parameters: { id: 1 }, repeatable: true })).rejects.toBe(error)

  expect(Object.keys(error)).toEqual(['sql'])
})
