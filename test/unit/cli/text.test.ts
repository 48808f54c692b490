import { describe, expect, it } from 'vitest'
import { formatSchemaLocation, fieldLines, tableLines } from '../../../src/cli/output/text.js'
import { printable } from '../../../src/platform/escape.js'
import { formatAge, formatRelativeTime, formatTimestamp } from '../../../src/operations/format/text.js'
import { pluralize, truncateText } from '../../../src/platform/text.js'

describe('terminal output', () => {
  it.each([
    [0, 'less than a second'],
    [0.99, 'less than a second'],
    [1, '1 second'],
    [45.9, '45 seconds'],
    [119, '119 seconds'],
    [120, '2 minutes'],
    [7199, '119 minutes'],
    [7200, '2 hours'],
    [172_799, '47 hours'],
    [172_800, '2 days'],
    [31_536_000, '365 days'],
  ])('formats %d seconds as "%s"', (seconds, words) => {
    expect(formatAge(seconds)).toBe(words)
  })

  it('aligns columns, with numbers on the right and no trailing spaces', () => {
    const lines = tableLines(
      [
        { title: 'NAME', value: (row: { name: string; count: number }) => row.name },
        { title: 'COUNT', align: 'right', value: (row) => String(row.count) },
        { title: 'NOTE', value: () => '' },
      ],
      [
        { name: 'a', count: 1 },
        { name: 'longer', count: 12_345 },
      ],
    )

    expect(lines).toEqual(['NAME    COUNT  NOTE', 'a           1', 'longer  12345'])
  })

  it('escapes characters that would move the cursor or break a line', () => {
    expect(printable('a\nb\u001b[31mred\u202Eback')).toBe(String.raw`a\nb\u001b[31mred\u202eback`)
    expect(fieldLines([['error', 'one\r\ntwo']])).toEqual(['error  one\\r\\ntwo'])
    expect(tableLines([{ title: 'T', value: (row: string) => row }], ['x\ny'])).toEqual(['T', 'x\\ny'])
  })

  it('escapes field names and column titles before aligning them', () => {
    const fields = [
      ['a\u202E', 'pending'],
      ['bus', 'failed'],
    ] as const

    expect(fieldLines(fields)).toEqual(['a\\u202e  pending', 'bus      failed'])
    expect(tableLines([{ title: 'T\u001B', value: (row: string) => row }], ['x'])).toEqual(['T\\u001b', 'x'])
  })

  it('truncates without splitting a character', () => {
    expect(truncateText('abcdef', 6)).toBe('abcdef')
    expect(truncateText('abcdef', 4)).toBe('abc…')
    expect(truncateText('😀😀😀', 2)).toBe('😀…')
  })

  it('pluralizes every count except 1', () => {
    expect(pluralize(0, 'event')).toBe('0 events')
    expect(pluralize(1, 'event')).toBe('1 event')
    expect(pluralize(2, 'event')).toBe('2 events')
  })

  it('includes milliseconds in a timestamp only if they are not zero', () => {
    expect(formatTimestamp(0)).toBe('1970-01-01 00:00:00Z')
    expect(formatTimestamp(1_500)).toBe('1970-01-01 00:00:01.500Z')
  })

  it('formats relative times in the past and future', () => {
    expect(formatRelativeTime(0, 180_000)).toBe('3 minutes ago')
    expect(formatRelativeTime(180_000, 0)).toBe('in 3 minutes')
  })
})

it('formatSchemaLocation omits the database if its name is empty', () => {
  expect(formatSchemaLocation('outbox', 'shop')).toBe('schema "outbox" of database "shop"')
  expect(formatSchemaLocation('outbox', '')).toBe('schema "outbox"')
})
