import { expect, test } from 'vitest'
import { isRollbackQueued } from '../../../src/client/drivers/connections/queued-rollback.js'

test.each([
  ['ROLLBACK', true],
  [' rollback and chain', true],
  ['ROLLBACK TO SAVEPOINT a', true],
  ['RELEASE SAVEPOINT a', false],
  ["SELECT 'rollback'", false],
])('for %j between other statements, every later check returns %s', (text, expected) => {
  const client = { _queryQueue: [{ text: 'SELECT 1' }] }
  expect(isRollbackQueued(client)).toBe(false)

  client._queryQueue.push({ text }, { text: 'SELECT 2' })

  expect(isRollbackQueued(client)).toBe(expected)
  expect(isRollbackQueued(client)).toBe(expected)
})

test('reads each statement once if many concurrent writes fill the queue', () => {
  const client = { _queryQueue: [] as object[] }
  let reads = 0

  for (let write = 0; write < 100; write++) {
    isRollbackQueued(client)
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
