import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { formatReport } from '../../../scripts/account-check/report.js'
import type { Difference } from '../../../scripts/data-api/differences.js'

const formatFailure = (seen: string, differences: Difference[] = []) =>
  formatReport({
    commit: '7fed6d97',
    region: 'eu-central-1',
    engineVersion: '17.9',
    checkNames: ['Deployment', 'Delivery'],
    results: [
      {
        name: 'Deployment',
        outcome: 'Failed',
        seconds: 12,
        observations: [{ outcome: 'Failed', expected: 'a stack', seen }],
        differences,
      },
    ],
  })

describe("the account check's report", () => {
  it('lists every check, and shows what a failed check expected and saw as text', () => {
    expect(formatFailure('```\n# no stack')).toMatchInlineSnapshot(`
      "# Outbox Relay account check

      - Commit: 7fed6d97
      - Region: eu-central-1
      - Engine: Aurora PostgreSQL 17.9

      | Check | Result | Duration |
      | --- | --- | --- |
      | Deployment | Failed | 12 s |
      | Delivery | Not run | |

      ## Deployment

      **Failed.** Expected: a stack. Seen:

          \`\`\`
          # no stack
      "
    `)
  })

  it('shows masked differences in their own section, and asks for the report', () => {
    const report = formatFailure('', [{ subject: 'A call.', expected: 'a result', seen: 'denied in 111122223333' }])

    expect(report).toMatch(/## Differences that don't fail the check\n\n.*Please attach this report/)
    expect(report).toContain('    A call.\n      Expected: a result\n      Seen: denied in <account>\n\n## Deployment')
  })

  it.each([
    ['an account ID', 'denied in 111122223333', '111122223333'],
    ['an ARN', 'arn:aws:sts::111122223333:assumed-role/Admin/someone is denied', 'someone'],
    ['a queue URL', 'https://sqs.eu-central-1.amazonaws.com/111122223333/private is missing', 'private'],
    ['a password in a URL', 'postgres://relay:hunter2@db/shop', 'hunter2'],
    ['a password in a secret', '{"username":"relay","password":"a hunter2"}', 'hunter2'],
    ['a password in a quoted secret', JSON.stringify('{"password": "a hunter2"}'), 'hunter2'],
    ['a password in a statement', "ALTER ROLE relay PASSWORD 'a hunter2'", 'hunter2'],
    ['a password in a connection string', 'user=relay password=hunter2', 'hunter2'],
    ["the repository's path", `at ${path.resolve('lib/index.ts')}`, path.resolve()],
    ['a temporary path', `see ${path.join(tmpdir(), 'cdk.out')}`, tmpdir()],
  ])('masks %s', (_, seen, privateText) => {
    expect(formatFailure(seen)).not.toContain(privateText)
  })

  it.each(['password authentication failed for user "relay"', 'the number arrived as 9007199254740992'])(
    'keeps the message: %s',
    (seen) => {
      expect(formatFailure(seen)).toContain(seen)
    },
  )
})
