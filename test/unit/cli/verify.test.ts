import { createServer } from 'node:http'
import { expect, it, onTestFinished, vi } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'
import { maskAddresses } from '../../../src/cli/commands/verify.js'
import { runCli } from '../../../src/cli/main.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { verifyDatabase, type Verification } from '../../../src/operations/verify/verify-database.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { TestClock } from '../../support/relay/test-clock.js'

it.each([
  [300_000, 50_000],
  [5000, 5000],
])(
  'with a timeout of %i ms, outbox verify fails its connection check after %i ms if the database hangs',
  async (timeoutMs, durationMs) => {
    const clock = new TestClock()
    const unresponsiveDatabase: Partial<SqlDatabase> = {
      serverVersion(options) {
        clock.advance(options?.deadline?.remainingMs() ?? 0)
        return Promise.reject(new Error('timed out'))
      },
    }

    const { checks } = await verifyDatabase(unresponsiveDatabase as SqlDatabase, {
      clock,
      timeoutMs,
      stop: new AbortController().signal,
    })

    expect(checks[0]).toMatchObject({ name: 'connection', status: 'failed', durationMs })
  },
)

it('outbox verify reports a refused connection as a failed check, without the address', async () => {
  const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: 'postgres://alice@127.0.0.1:1/shop' } })
  expect(await runCli(['verify', '--json'], terminal)).toBe(1)
  expect(terminal.errText()).not.toContain('127.0.0.1')

  const [connection] = (JSON.parse(terminal.outText()) as Verification).checks
  expect(connection?.status).toBe('failed')
  expect(connection?.text).toContain('connection refused at <URL>')
})

it.each([
  ['text', []],
  ['JSON', ['--json']],
])('outbox verify masks the account ID in a Data API error, in its %s report', async (_, flags) => {
  const dataApi = createServer((_request, response) => {
    response.writeHead(400, { 'content-type': 'application/json', 'x-amzn-errortype': 'BadRequestException' })
    response.end(JSON.stringify({ message: 'The cluster does not belong to the calling account id 111122223333' }))
  })
  const port = await listenLocally(dataApi)
  onTestFinished(() => {
    vi.unstubAllEnvs()
    dataApi.close()
  })
  vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${port}`)
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'test')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'test')
  const terminal = fakeTerminal({
    environment: {
      OUTBOX_CLUSTER_ARN: 'arn:aws:rds:eu-central-1:444455556666:cluster:orders',
      OUTBOX_SECRET_ARN: 'arn:aws:secretsmanager:eu-central-1:444455556666:secret:orders-aB3dE6',
      OUTBOX_DATABASE: 'shop',
    },
  })

  expect(await runCli(['verify', ...flags], terminal)).toBe(1)

  expect(terminal.outText()).toContain('<account>')
  expect(terminal.outText() + terminal.errText()).not.toMatch(/111122223333|444455556666/)
})

it.each([
  [
    "cert's altnames: DNS:*.corp.example, DNS:db2, IP Address:FD00:0:0:0:0:0:0:1; use",
    "cert's altnames: DNS:<host>, DNS:<host>, IP Address:<host>; use",
  ],
  ["Host: db.example.com. is not cert's CN: db.corp.example; use", "Host: <host>. is not cert's CN: <host>; use"],
  ['connect ETIMEDOUT 2001:db8::1:5432; check', 'connect ETIMEDOUT <host>; check'],
  ['no pg_hba.conf entry for host "2001:db8:1:2:3:4:5:6"', 'no pg_hba.conf entry for host "<host>"'],
  ["Access denied for user 'alice'@'laptop.corp.example'", "Access denied for user 'alice'@'<host>'"],
  ['refused at https://vpce-1.corp.example (AWS_ENDPOINT_URL)', 'refused at <URL> (AWS_ENDPOINT_URL)'],
  ['rds-db:connect, $1::date at 12:30:45', 'rds-db:connect, $1::date at 12:30:45'],
])('outbox verify masks any host names, IP addresses and URLs, but nothing else, in: %s', (text, masked) => {
  const url = 'postgres://alice@db.example.com:5432/shop'

  expect(maskAddresses(text, { databaseOptions: { kind: 'direct', url }, address: url })).toBe(masked)
})

it("outbox verify masks the whole of a database's host name that contains an account ID", () => {
  const host = 'db-123456789012.prod.example.com'
  const url = `postgres://alice@${host}/shop`

  expect(maskAddresses(`ENOTFOUND ${host}`, { databaseOptions: { kind: 'direct', url }, address: url })).toBe(
    'ENOTFOUND <host>',
  )
})

it("outbox verify masks the whole of an IP address that starts with the database's address", () => {
  const url = 'postgres://alice@10.0.1.2/shop'
  const text = 'no pg_hba.conf entry for host "10.0.1.23"'

  expect(maskAddresses(text, { databaseOptions: { kind: 'direct', url }, address: url })).toBe(
    'no pg_hba.conf entry for host "<host>"',
  )
})
