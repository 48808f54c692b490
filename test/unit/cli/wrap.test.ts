import { describe, expect, it } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { withWrappedMessages } from '../../../src/cli/output/terminal.js'
import { fieldLines, proseTableLines } from '../../../src/cli/output/text.js'
import { wrapProse } from '../../../src/cli/output/wrap.js'
import { commandLine } from '../../../src/operations/format/command-line.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'

describe('wrapProse', () => {
  it.each([
    'outbox doctor',
    'outbox doctor --repair --reason "..." --schema billing',
    'outbox refused send --row 1 2 --set event_type=<text>',
    'outbox local -- <your command>',
    commandLine({ action: 'reroute', filter: { destination: '' } }),
    commandLine({ action: 'discard', filter: { ids: ['0197f3a2-5b1c', '0197f3a2-5b1d'] } }),
    ...["it's a key. Really, it is", 'a "b\\ c', 'a \u001B b', 'tenant:', 'Inc.', 'or'].map((orderingKey) =>
      commandLine({ action: 'discard', filter: { orderingKey } }),
    ),
    '--until 2026-12-16T10:00:00.000Z --replay-id 0197f3a2',
    'npm install --save-dev pg mysql2',
    'GRANT SELECT, INSERT ON outbox.events TO "the service"',
    'DROP INDEX a; CREATE INDEX a ON outbox.queue (destination, seq)',
    "SHOW VARIABLES LIKE 'validate_password%'",
    'ALTER TABLE ... NO FORCE ROW LEVEL SECURITY',
    '{"order": {"id": 1}, "lines": [1, 2]}',
    '"customer \\"7\\" in Europe"',
    '0197f3a2-5b1c-7d3e-8f00-000000000004',
  ])('keeps %s on one line', (value) => {
    expect(wrapProse(`use ${value}. Then wait`, 5)).toEqual(['use', `${value}.`, 'Then', 'wait'])
  })

  it.each([
    "check the relay's log and the destination's policy",
    'run outbox status again after the current run has finished',
    'use --limit all to process them all at the same time',
    'the user has no SELECT permission on one of the tables',
    'an unmatched " does not prevent wrapping',
  ])('wraps "%s" without losing words', (text) => {
    const lines = wrapProse(text, 20)

    expect(lines.filter((line) => line.length > 20)).toEqual([])
    expect(lines.join(' ')).toBe(text)
  })

  it.each([undefined, 0, 13])('does not wrap a 13-character line if the width is %s', (width) => {
    expect(wrapProse('one two three', width)).toEqual(['one two three'])
  })
})

it('fieldLines indents a wrapped list item to align with the text after its bullet', () => {
  expect(fieldLines([['failed', '- one two three']], 17)).toEqual(['failed  - one two', '          three'])
})

it('proseTableLines moves the last column below its row if the table is too wide', () => {
  const columns = [
    { title: 'ROW', value: () => '7' },
    { title: 'REASON', value: () => 'one two three' },
  ]

  expect(proseTableLines(columns, [{}], 10)).toEqual(['ROW', '7', '  one two', '  three'])
})

describe('withWrappedMessages', () => {
  it("wraps a message on stderr to the terminal's width", () => {
    const terminal = { ...fakeTerminal(), errWidth: 15 }

    withWrappedMessages(terminal).err('outbox: one two three\n')

    expect(terminal.errText()).toBe('outbox: one two\n        three\n')
  })

  it.each([
    ['a log line', '10:00:00  delivered 3 events\n', { errWidth: 15 }],
    ['a progress line', '\rreading the backlog ... 3 seconds', { errWidth: 15 }],
    ['a message if stderr is redirected', 'outbox: one two three\n', { outWidth: 15 }],
  ])('does not wrap %s', (_, text, widths) => {
    const terminal = { ...fakeTerminal(), ...widths }

    withWrappedMessages(terminal).err(text)

    expect(terminal.errText()).toBe(text)
  })
})

it.each(['--help', 'list --help', 'replay --help', 'adopt --help'])(
  'the output of outbox %s fits in 80 columns, except for example commands',
  async (line) => {
    const terminal = { ...fakeTerminal(), outWidth: 80 }

    await runCli(line.split(' '), terminal)

    const longLines = terminal.outText().match(/^.{81,}$/gm) ?? []
    expect(terminal.outText()).toContain('Examples:')
    expect(longLines.filter((text) => !/^ {2}outbox( \S+)+$/.test(text))).toEqual([])
  },
)
