import { execFile } from 'node:child_process'
import { expect, onTestFinished, test } from 'vitest'
import { PLANT_DIFFERENCE_SQL } from '../rigs/account-check/planted-fact.js'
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

test('npm run data-api-check lists a harmless difference, exits with 0 and leaves no objects in the database', async () => {
  const before = await listDatabaseObjects()

  const { code, out } = await runCheck()

  expect(out.match(/^\S+(?= \(\w+\): )/gm)).toEqual(['json-hint-unreadable'])
  expect(out).toMatch(/^Median for small response: [\d.]+ ms\nMedian for padded response: [\d.]+ ms$/m)
  expect(out).toMatch(/\n\d\d+ as expected, 1 different\. .* relies on 0 .*\n\n.*please report.*\njson-hint/)
  expect(code).toBe(0)
  expect(await listDatabaseObjects()).toEqual(before)
})

test('npm run data-api-check exits with 1 and names the code if it relies on a fact that differs', async () => {
  for (const sql of PLANT_DIFFERENCE_SQL) {
    await client.query(sql)
  }
  onTestFinished(async () => {
    await client.query('DROP FUNCTION plant_difference CASCADE')
  })

  const { code, out } = await runCheck()

  expect(out).toMatch(/^semicolons-in-dollar-quotes .*\n.*\n.*planted.*\n {2}Relied on by: src\/store\/postgres/m)
  expect(code).toBe(1)
})

test('npm run data-api-check exits with 2 if the database does not exist', async () => {
  const { code, err } = await runCheck('--database', 'absent')

  expect(err).toContain('check the database name')
  expect(code).toBe(2)
})
