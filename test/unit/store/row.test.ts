import { describe, expect, test } from 'vitest'
import { bigint, boolean, integer, integerOrNull, single, text, textOrNull } from '../../../src/store/shared/row.js'

describe('a query result', () => {
  const row = { id: 'a', seq: 2n ** 60n, tries: 3, skips: false, destination: null }

  test('can be read as text, bigint, integer, boolean and nullable columns', () => {
    expect(text(row, 'id')).toBe('a')
    expect(bigint(row, 'seq')).toBe(2n ** 60n)
    expect(bigint(row, 'tries')).toBe(3n)
    expect(integer(row, 'tries')).toBe(3)
    expect(boolean(row, 'skips')).toBe(false)
    expect(textOrNull(row, 'destination')).toBeNull()
    expect(integerOrNull(row, 'destination')).toBeNull()
  })

  test.each([
    ['a number instead of text', () => text(row, 'tries'), 'column "tries" in the query result is number, not text'],
    [
      'text instead of an integer',
      () => integer(row, 'id'),
      'column "id" in the query result is string, not an integer',
    ],
    [
      'null instead of an integer',
      () => bigint(row, 'destination'),
      'column "destination" in the query result is null, not an integer',
    ],
    ['a missing column', () => boolean(row, 'gone'), 'column "gone" in the query result is missing, not a boolean'],
    ['no rows instead of one', () => single([]), 'the query returned 0 rows instead of 1'],
    ['two rows instead of one', () => single([row, row]), 'the query returned 2 rows instead of 1'],
  ])('causes a descriptive permanent error if it has %s', (_, read, message) => {
    expect(read).toThrow(expect.objectContaining({ message, kind: 'permanent', errorName: 'UnexpectedAnswer' }))
  })
})
