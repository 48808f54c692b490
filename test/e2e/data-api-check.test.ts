import { execFile } from 'node:child_process'
import { expect, test } from 'vitest'
import { startTestStack } from '../support/local-stack/test-stack.js'

const { stack, connect } = await startTestStack({ relays: 0 })
const client = await connect()

const listDatabaseObjects = async () => {
  const sql =
    'SELECT nspname AS name FROM pg_namespace UNION SELECT relname FROM pg_class UNION SELECT proname FROM pg_proc'
  return (
    await client.query<{ name: string }>(`SELECT name FROM (${sql}) found WHERE name NOT LIKE 'pg\\_%' ORDER BY 1`)
  ).rows
}

const runCheck = (...flags: string[]) =>
  new Promise<{ code: unknown; out: string; err: string }>((resolve) => {
    const env = { ...process.env, ...stack.environment, AWS_PROFILE: undefined }
    execFile('npm', ['run', '--silent', 'data-api-check', '--', ...flags], { env }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, out, err }),
    )
  })

test('npm run data-api-check lists unexpected Data API responses without leaving objects in the database', async () => {
  const before = await listDatabaseObjects()

  const { code, out } = await runCheck()

  expect(out.match(/^\S+(?= \(\w+\): )/gm)).toEqual(['json-hint-unreadable'])
  expect(out).toMatch(/^Median for small response: [\d.]+ ms\nMedian for padded response: [\d.]+ ms$/m)
  expect(out).toMatch(/\n\d\d+ as expected, 1 different\n$/)
  expect(code).toBe(1)
  expect(await listDatabaseObjects()).toEqual(before)
})

test('npm run data-api-check exits with 2 if the database does not exist', async () => {
  const { code, err } = await runCheck('--database', 'absent')

  expect(err).toContain('check the database name')
  expect(code).toBe(2)
})
