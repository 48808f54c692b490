import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { decide } from '../../../src/core/model/retry-policy.js'
import { findSlowestThroughput } from '../../../src/operations/diagnostics/throughput.js'
import { formatDeliveryError, shortTarget } from '../../../src/operations/format/text.js'
import { commandLine } from '../../../src/operations/format/command-line.js'
import { printable, printableJson } from '../../../src/platform/escape.js'
import { indentJson } from '../../../src/platform/indent-json.js'

test.each([
  `x' outbox discard --all --reason "$(echo M)" y`,
  '<destination>',
  'a\nb\u001b[2J\u202Ec',
  "back\\'slash\\",
  'größe 😀',
])('a shell reads the event type %j in a suggested command as one unchanged argument', (eventType) => {
  const command = commandLine({ action: 'redrive', filter: { eventType } }, 'why')
  expect(command).not.toMatch(/[\p{Cc}\p{Cf}]/u)

  const printed = execFileSync('bash', ['-c', `outbox() { printf '%s\\0' "$@"; }; ${command}`], { encoding: 'utf8' })
  expect(printed.split('\0')).toEqual(['retry', '--type', eventType, '--status', 'failed', '--reason', 'why', ''])
})

test('printable leaves ordinary Unicode text unchanged', () => {
  expect(printable('größe 👩‍💻 שלום')).toBe('größe 👩‍💻 שלום')
})

test("printable keeps Scotland's flag but escapes other tag characters", () => {
  const scotland = '\u{1F3F4}\u{E0067}\u{E0062}\u{E0073}\u{E0063}\u{E0074}\u{E007F}'

  expect(printable(scotland)).toBe(scotland)
  expect(printable(`${scotland}\u{E0067}`)).toBe(`${scotland}\\udb40\\udc67`)
  expect(printable('\u{1F3F4}\u{E0067}\u{E007F}')).toBe('\u{1F3F4}\\udb40\\udc67\\udb40\\udc7f')
})

test('printableJson escapes control characters without changing the parsed value', () => {
  const value = ['\u202E\u009B\u{E0041}']
  const escaped = printableJson(JSON.stringify(value, null, 2))

  expect(escaped).toMatch(/^[ -~\n]+$/)
  expect(JSON.parse(escaped)).toEqual(value)
})

test('indentJson indents complete or truncated JSON without rounding large numbers', () => {
  const value = { a: [1, { b: 'x, "y": [' }], c: {}, d: [] }

  expect(indentJson(JSON.stringify(value))).toBe(JSON.stringify(value, null, 2))
  expect(indentJson('[12345678901234567890,"a, b')).toBe('[\n  12345678901234567890,\n  "a, b')
})

test.each([
  ['deep', '['.repeat(10_000) + ']'.repeat(10_000)],
  ['wide', `${'['.repeat(15)}${'0,'.repeat(100_000)}0${']'.repeat(15)}`],
])('indentJson adds fewer than 1,000 characters to very %s JSON', (_, json) => {
  const indented = indentJson(json)

  expect(indented.length).toBeLessThan(json.length + 1000)
  expect(indented.replace(/\s/g, '')).toBe(json)
})

test.each([
  ['http://127.0.0.1:8080', '127.0.0.1:8080'],
  ['https://hooks.example.com', 'hooks.example.com'],
  ['https://sqs.eu-central-1.amazonaws.com/111122223333/orders', 'orders'],
  ['arn:aws:events:eu-central-1:111122223333:event-bus/orders', 'orders'],
  ['kafka://one:9092,two:9092/orders', 'orders'],
  ['amqps://broker:5671#orders', 'orders'],
  ['debezium:orders', 'orders'],
])('the destination address %s is shortened to %s for display', (target, label) => {
  expect(shortTarget(target)).toBe(label)
})

test('the slowest destination determines the overall time to drain', () => {
  const fast = { written: 0, delivered: 60_000, secondsLeft: 1 }
  const slow = { written: 0, delivered: 60, secondsLeft: 1000 }
  const growing = { written: 100, delivered: 60, secondsLeft: null }

  expect(findSlowestThroughput([fast, slow, fast])).toBe(slow)
  expect(findSlowestThroughput([fast, growing, slow])).toBe(growing)
})

test.each([
  ['access denied', 'access denied'],
  ['Access denied.', 'Access denied'],
  ['one; last error: two\n$1', 'one; last error: two\n$1'],
])('the error %j is shown before the attempts of an event that used them all', (reason, shown) => {
  const rejection = { kind: 'refused', fault: 'unclear', code: 'Code', reason } as const
  const policy = { maxAttempts: 3, baseMs: 500, capMs: 60_000 }
  const outcome = decide(rejection, { countedAttempts: 2, attempts: 2 }, true, policy, { next: () => 0 })

  expect(outcome.kind === 'failed' && formatDeliveryError(outcome.error)).toBe(
    `${shown}; gave up after 3 counted attempts (limit: 3)`,
  )
})

test('any other delivery error is shown as it was stored', () => {
  expect(formatDeliveryError('invalid; last error: none.')).toBe('invalid; last error: none.')
})
