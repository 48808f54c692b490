import { describe, expect, it } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const FAILED_ID = '0197f3a2-5b1c-7d3e-8f00-000000000001'
const BLOCKED_ID = '0197f3a2-5b1c-7d3e-8f00-000000000002'

const rig = await startQueueRig('terminal_width')

await rig.clear(['audit', 'billing', 'bus'], [{ eventType: '*', to: ['billing'] }])
await insertEvent(FAILED_ID)
await rig.settle('billing', await rig.claim('billing'), {
  kind: 'failed',
  charge: true,
  errorCode: 'InvalidMessageContents',
  error: 'Invalid characters found',
})
await insertEvent(BLOCKED_ID)

async function insertEvent(id: string): Promise<void> {
  await rig.query(
    `INSERT INTO outbox.events (id, event_type, aggregate_id, ordering_key, payload)
     VALUES ($1, 'InvoiceRequested', 'order-42', 'customer-7', '{}')`,
    [id],
  )
}

/** Returns a command's output in a terminal with the given width, or in a pipe if the width is undefined. */
async function runAtWidth(command: string, width: number | undefined): Promise<string> {
  const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: rig.url } })
  const screen = { stdoutIsTerminal: width !== undefined, outWidth: width, errWidth: width }

  await runCli(command.split(' '), { ...terminal, ...screen })

  return terminal.outText() + terminal.errText()
}

describe.each([80, 120])('at %i columns', (width) => {
  it.each([
    ['status', `outbox discard --id ${FAILED_ID} --destination billing --status failed --reason "..."`],
    ['doctor', `outbox discard --id ${FAILED_ID} --destination billing --status failed --reason "..."`],
    ['list', BLOCKED_ID],
    [`show ${BLOCKED_ID}`, FAILED_ID],
    ['release --all --dry-run', FAILED_ID],
    ['discard --dry-run', 'requires a filter'],
  ])('outbox %s fits every line in the terminal except suggested commands', async (command, expectedText) => {
    const output = await runAtWidth(command, width)

    const longLines = output.split('\n').filter((line) => line.length > width)
    expect(longLines.filter((line) => !/^ +outbox \w+ --/.test(line))).toEqual([])
    expect(output).toContain(expectedText)
  })
})

describe('outbox status', () => {
  it("prints each destination's state and counts as a list instead of a table in an 80-column terminal", async () => {
    const output = await runAtWidth('status', 80)

    expect(output).toMatch(/^billing: delayed\n {2}due: 1,[^]+failed: 1,\s+blocked keys: 1\naudit: up\n {2}due: 0$/m)
  })

  it('starts the list with the destinations that have problems', async () => {
    const output = await runAtWidth('status', 80)

    expect(output.match(/^(audit|billing|bus)(?=:)/gm)).toEqual(['billing', 'audit', 'bus'])
  })

  it('omits empty table columns in a 120-column terminal', async () => {
    expect(await runAtWidth('status', 120)).toMatch(/TIME TO DRAIN +FAILED +BLOCKED KEYS +STATE$/m)
  })

  it.each([undefined, 0, 160])('prints every table column if the terminal width is %s', async (width) => {
    expect(await runAtWidth('status', width)).toMatch(
      /RETRYING +SCHEDULED +FAILED +BLOCKED KEYS +ACKNOWLEDGED +STATE$/m,
    )
  })

  it('does not wrap JSON', async () => {
    expect(await runAtWidth('status --json', 80)).toMatch(/^\{.*\}\n$/)
  })
})

it.each([
  [80, /failed at "billing",[^]+InvoiceRequested,\s+aggregate order-42,\s+key customer-7,\s+1 attempt/],
  [160, /^ID .* ATTEMPTS\n/],
  [0, /^ID .* ATTEMPTS\n/],
  [undefined, /^ID .* ATTEMPTS +WAITS FOR, LAST ERROR\n/],
])('outbox list prints a table unless the terminal is too narrow for it (width: %s)', async (width, expected) => {
  expect(await runAtWidth('list', width)).toMatch(expected)
})
