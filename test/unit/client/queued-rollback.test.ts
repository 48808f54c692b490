import { expect, test } from 'vitest'
import { findQueuedRollback } from '../../../src/client/drivers/connections/queued-rollback.js'

test.each([
  ['ROLLBACK', true],
  [' rollback and chain', true],
  ['ROLLBACK TO SAVEPOINT a', true],
  ['RELEASE SAVEPOINT a', false],
  ["SELECT 'rollback'", false],
])('for %j between other statements, every later check returns %s', (text, expected) => {
  const client = { _queryQueue: [{ text: 'SELECT 1' }] }
  expect(findQueuedRollback(client)).toBeUndefined()

  client._queryQueue.push({ text }, { text: 'SELECT 2' })

  expect(findQueuedRollback(client)?.keyword === 'rollback').toBe(expected)
  expect(findQueuedRollback(client)?.keyword === 'rollback').toBe(expected)
})

test('prefers a full rollback to the last rollback to a savepoint', () => {
  const client = { _activeQuery: { text: 'ROLLBACK TO a' }, _queryQueue: [{ text: 'ROLLBACK TO b' }] }
  expect(findQueuedRollback(client)?.savepoint).toBe('b')

  client._queryQueue.push({ text: 'ROLLBACK' }, { text: 'BEGIN' }, { text: 'ROLLBACK TO c' })

  expect(findQueuedRollback(client)).toMatchObject({ keyword: 'rollback', savepoint: undefined })
})

test('reads each statement once if many concurrent writes fill the queue', () => {
  const client = { _queryQueue: [] as object[] }
  let reads = 0

  for (let write = 0; write < 100; write++) {
    findQueuedRollback(client)
    client._queryQueue.push({
      get text() {
        reads++
        return 'INSERT'
      },
    })
  }

  // No check follows the last write.
  expect(reads).toBe(99)
})
