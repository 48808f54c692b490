// Tests what `outbox refused` says about a payload that the database doesn't accept as JSON.
import { randomUUID } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { createSuiteFolder } from '../../support/commands/temporary-folder.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('refused_causes')
const folder = createSuiteFolder()

beforeEach(() => rig.clear(['queue'], [{ eventType: '*', to: 'queue' }]))

const refused = (...args: readonly string[]) => runOnDatabase(rig.url, ['refused', ...args])

async function insertRows(payload: string, count = 1): Promise<void> {
  const rows = Array.from(
    { length: count },
    () => `('shop.outbox', '${randomUUID()}', 'Made', $1, 'payload is not JSON')`,
  )
  const columns = '(source, event_id, event_type, payload, reason)'
  await rig.query(`INSERT INTO outbox.refused_rows ${columns} VALUES ${rows.join(', ')}`, [payload])
}

test.each([
  ['', [], 'is empty'],
  ['{"secret": NaN}', [], 'has a syntax error on line 1, column 12 (invalid symbol)'],
  ['{"secret": 1', [], 'has a syntax error on line 1, column 13 (close brace expected)'],
  ['"{\\"secret\\" 1}"', ['--unquote'], 'has a syntax error on line 1, column 11 (colon expected)'],
])('a send explains the payload %j with the flags %j without quoting it', async (payload, flags, problem) => {
  await insertRows(payload)

  const { err } = await refused('send', '--all', '--dry-run', ...flags)

  expect(err).toContain(`payload is not JSON: it ${problem} (--wrap <field> or --payload-file <file>)`)
  expect(err).not.toContain('secret')
})

test('a send points to the mistake in a --payload-file', async () => {
  await insertRows('paid')
  const file = path.join(folder, 'event.json')
  await writeFile(file, '{\r\n  "orderId": 42,\r\n}\r\n')

  const { code, err } = await refused('send', '--all', '--payload-file', file, '--reason', 'typo')

  expect(code).toBe(2)
  expect(err).toContain(`"${file}" has a syntax error on line 3, column 1 (property name expected). Correct the file\n`)
})

test('a send does not suggest --wrap for valid JSON that is nested too deeply', async () => {
  const levels = rig.engine === 'mysql' ? 101 : 100_000
  await insertRows('['.repeat(levels) + ']'.repeat(levels))

  const { err } = await refused('send', '--all', '--dry-run')

  expect(err).toMatch(/: it .*nest.* \(--payload-file <file>\)\n$/)
})

test("a row's details explain its payload", async () => {
  await insertRows('{"a": 1,}')
  const [{ id } = { id: 0 }] = await rig.query<{ id: number }>('SELECT id FROM outbox.refused_rows')

  expect((await refused('show', '--row', String(id))).out).toContain('it has a syntax error on line 1, column 9')
})

test('a discard without --limit deletes more than 1,000 rows', async () => {
  await insertRows('paid', 1001)

  expect((await refused('discard', '--all', '--reason', 'r')).out).toMatch(/^1001 rows discarded/)
  expect(await rig.query('SELECT id FROM outbox.refused_rows')).toEqual([])
})
