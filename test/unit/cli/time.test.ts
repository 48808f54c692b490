import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parseTimeOption } from '../../../src/cli/options/filter.js'

beforeAll(() => void vi.useFakeTimers({ now: Date.parse('2026-12-17T15:30:00Z'), toFake: ['Date'] }))
afterAll(() => void vi.useRealTimers())

test.each([
  ['2026-12-16', '2026-12-16T00:00:00.000Z'],
  ['2026-12-16T10:00', '2026-12-16T10:00:00.000Z'],
  ['2026-12-16 10:00:05', '2026-12-16T10:00:05.000Z'],
  ['2026-12-16T10:00+01:00', '2026-12-16T09:00:00.000Z'],
  ['2026-12-16T10:00:00.123456Z', '2026-12-16T10:00:00.123Z'],
  ['now', '2026-12-17T15:30:00.000Z'],
  [' Yesterday ', '2026-12-16T00:00:00.000Z'],
  ['1H', '2026-12-17T14:30:00.000Z'],
  ['1w', '2026-12-10T15:30:00.000Z'],
  ['1h30m', '2026-12-17T14:00:00.000Z'],
  ['1h 30m ago', '2026-12-17T14:00:00.000Z'],
  ['2026-12-25 00:30:00.123+00', '2026-12-25T00:30:00.123Z'],
  ['2026-12-25 00:30:00 -0530', '2026-12-25T06:00:00.000Z'],
  ['2026-12-25 00:30:00 UTC', '2026-12-25T00:30:00.000Z'],
  ['today', '2026-12-17T00:00:00.000Z'],
  ['yesterday', '2026-12-16T00:00:00.000Z'],
  ['1h', '2026-12-17T14:30:00.000Z'],
  ['30m', '2026-12-17T15:00:00.000Z'],
  ['2d', '2026-12-15T15:30:00.000Z'],
  ['1H30M', '2026-12-17T14:00:00.000Z'],
  ['1M30S', '2026-12-17T15:28:30.000Z'],
  ['1796000000000', '2026-11-30T00:53:20.000Z'],
])('a CLI time option converts "%s" to the expected UTC time', (text, expected) => {
  expect(new Date(parseTimeOption(text)).toISOString()).toBe(expected)
})

test.each([
  '2026-02-31',
  '2026-12-16T25:00',
  '1796000000',
  '202612161000',
  '20261222052348',
  '10:00',
  '3y',
  '1h30',
  '2026-12-16 10:00+99',
  '-1h',
  '',
])('a CLI time option rejects %j', (text) => {
  expect(() => parseTimeOption(text)).toThrow('It must be a time in UTC')
})

test.each([
  ['1M', 'Write 30d for months, or 1m for minutes'],
  [' 2 M 3d ago', 'Write 60d for months, or 2m for minutes'],
])('a CLI time option rejects %j as ambiguous and explains how it could be read', (text, readings) => {
  expect(() => parseTimeOption(text)).toThrow(readings)
})
