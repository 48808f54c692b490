import { describe, expect, test } from 'vitest'
import type { SqlRow } from '../../../src/core/ports/index.js'
import { inboxStores } from '../../../src/store/inbox-stores.js'

const record = { schema: 'outbox', consumer: 'stock', eventId: 'e1', replayId: '', callId: 'c1', writer: undefined }

describe.each(['postgres', 'mysql'] as const)("the inbox's query results on %s", (engine) => {
  const store = inboxStores[engine]
  const respondWith = (rows: unknown[]) => () => Promise.resolve(rows as SqlRow[])
  const insert = (rows: unknown[]) => store.insert(respondWith(rows), record, { canMarkCall: true })

  test.each([
    ['numbers', Number],
    ['bigints', BigInt],
    ['strings', String],
    ['buffers', (digit: string) => Buffer.from(digit)],
  ])('are parsed if the driver returns integers as %s', async (_, convert) => {
    expect(await insert([{ recorded: convert('1'), markable: convert('1'), session: convert('7') }])).toEqual({
      isNew: true,
      sessionId: '7',
    })
    expect(await insert([{ recorded: convert('0'), markable: convert('1') }])).toEqual({
      isNew: false,
      sessionId: undefined,
    })
  })

  test.each<[string, unknown[]]>([
    ['rows as arrays', [[0, 1]]],
    ['nested tables', [{ '': { recorded: 0, markable: 1 } }]],
    ['renamed columns', [{ RECORDED: 0, MARKABLE: 1 }]],
    ['a null', [{ recorded: null, markable: 1 }]],
    ['an empty string', [{ recorded: '', markable: 1 }]],
    ['a second row', [{ recorded: 0, markable: 1 }, {}]],
  ])('are rejected if they have an unexpected shape: %s', async (_shape, rows) => {
    const unreadable = 'the inbox cannot read the query result'

    await expect(insert(rows)).rejects.toThrow(unreadable)
    await expect(store.queryRecordState(respondWith(rows), record)).rejects.toThrow(unreadable)
    await expect(store.hasOwnRecord(respondWith(rows), record, '7/8')).rejects.toThrow(unreadable)
    await expect(store.prune(respondWith(rows), record, { olderThanDays: 1, limit: 500 })).rejects.toThrow(unreadable)
  })

  test('cause an error instead of reporting a duplicate if there is no row', async () => {
    await expect(insert([])).rejects.toThrow(/cannot read the query result|rejected or modified/)
  })
})
