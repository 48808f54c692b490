import { createServer } from 'node:http'
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'
import { createCredentials } from '../../../src/db/direct/credentials.js'
import { parseDatabaseUrl } from '../../../src/db/direct/url.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { runRelay, type RunRelayOptions } from '../../../src/runtime/process/index.js'

const config = {
  installation: 'shop',
  destinations: { hook: { type: 'webhook', url: 'https://localhost:1' } },
} as const
const databaseUrl = 'postgres://relay@127.0.0.1:1/shop'
/** SDK clients are cached per region along with their endpoint, so no other test file may use this region. */
const secretArn = 'arn:aws:secretsmanager:xx-start-1:111122223333:secret:shop-a1B2c3'

let errorName = ''
const secretsManager = createServer((_, response) => response.writeHead(400).end(JSON.stringify({ __type: errorName })))
const port = await listenLocally(secretsManager)
afterAll(() => secretsManager.close().closeAllConnections())

beforeEach(() => {
  const variables = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`,
    AWS_ACCESS_KEY_ID: 'a',
    AWS_SECRET_ACCESS_KEY: 'b',
    AWS_MAX_ATTEMPTS: '1',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_PROFILE: undefined,
    AWS_REGION: undefined,
  }
  for (const [name, value] of Object.entries(variables)) {
    vi.stubEnv(name, value)
  }
  // Skip backoff delays. Timeouts, which pass a signal, keep their duration.
  const sleep = systemClock.sleep.bind(systemClock)
  vi.spyOn(systemClock, 'sleep').mockImplementation((ms, signal) => sleep(signal === undefined ? 0 : ms, signal))
})
afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})

/** Runs a relay until it exits or logs a relay job failure that it would retry. */
function start(options: Partial<RunRelayOptions>): Promise<unknown> {
  const stop = new AbortController()
  const log: RunRelayOptions['log'] = (entry) => {
    if (JSON.stringify(entry).includes('"relay"') && entry.logId !== 'process-started') {
      stop.abort()
    }
  }
  return runRelay({ config, databaseUrl, signal: stop.signal, log, ...options })
}

it.each(['ResourceNotFoundException', 'AccessDeniedException'])(
  'runRelay fails at startup if reading the database secret fails with %s',
  async (name) => {
    errorName = name

    await expect(start({ secretArn })).rejects.toThrow(name)
    // A migration retries this kind of failure, which gives a new IAM policy time to propagate.
    await expect(createCredentials(parseDatabaseUrl(databaseUrl), secretArn).read()).rejects.toMatchObject({
      kind: 'not-executed',
    })
  },
)

it('runRelay fails at startup if it uses IAM authentication without a region', async () => {
  await expect(start({ databaseUrl: `${databaseUrl}?auth=iam` })).rejects.toThrow(
    'auth=iam needs AWS credentials and a region',
  )
})

it('runRelay fails at startup if the Data API cannot read the database secret', async () => {
  errorName = 'SecretsErrorException'
  const cluster = { clusterArn: 'arn:aws:rds:xx-start-1:111122223333:cluster:shop', secretArn, database: 'shop' }

  await expect(start({ config: { ...config, cluster }, databaseUrl: undefined })).rejects.toThrow(errorName)
})

it('runRelay keeps running while Secrets Manager throttles it', async () => {
  errorName = 'ThrottlingException'

  await expect(start({ secretArn })).resolves.toMatchObject({ delivered: 0 })
})

it.each([
  ['a URL object', new URL('postgres://relay:hunter2@localhost/shop'), 'a URL object'],
  ['a plain object', { password: 'hunter2' }, 'an object'],
  ['null', null, 'null'],
])('runRelay throws a ConfigurationError that names only the type if databaseUrl is %s', async (_, value, kind) => {
  await expect(start({ databaseUrl: value as never })).rejects.toMatchObject({
    name: 'ConfigurationError',
    message: `databaseUrl is ${kind}; allowed: a string that starts with postgres:// or mysql://`,
  })
})
