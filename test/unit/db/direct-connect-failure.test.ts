import { expect, it } from 'vitest'
import type { SqlError } from '../../../src/core/model/errors.js'
import { classifyConnectFailure } from '../../../src/db/direct/classify.js'
import { createCredentials } from '../../../src/db/direct/credentials.js'
import { ServerError } from '../../../src/db/direct/driver.js'
import { parseDatabaseUrl } from '../../../src/db/direct/url.js'
import { errorLine } from '../../../src/operations/format/error-line.js'
import { readSchemaCheck } from '../../../src/store/shared/check-schema.js'

function classifyError(scheme: string, error: Error): SqlError {
  const url = parseDatabaseUrl(`${scheme}://relay:secret@localhost/shop`)
  return classifyConnectFailure(error, { url, credentials: createCredentials(url, undefined) }).error
}

it.each([
  ['mysql', '42000', 1049, 'check the database name "shop"'],
  ['mysql', '42000', 1044, 'or omit the database from the URL'],
  ['postgres', '42501', undefined, 'that the user has permission to connect to it'],
])(
  "the advice for the %s connection error %s (number %s) is to check the URL's database, not to migrate",
  async (scheme, sqlState, errorNumber, advice) => {
    const error = classifyError(scheme, new ServerError('refused', { sqlState, errorNumber }))
    const expectation = { relayVersion: '0.2.0', installation: 'shop', schema: 'outbox' }

    await expect(readSchemaCheck({ meta: () => Promise.reject(error) }, expectation)).rejects.toThrow(advice)
    expect(errorLine(error)).not.toContain('migrate')
  },
)

it.each([
  ['Server requested authentication using mysql_clear_password, which sends the password in plaintext', 'add auth=iam'],
  ['Server requests authentication using unknown plugin authentication_kerberos_client.', 'caching_sha2_password'],
])('connecting fails permanently with advice if the mysql2 driver reports "%s"', (message, advice) => {
  const error = classifyError('mysql', new Error(message))

  expect(error.kind).toBe('permanent')
  expect(error.message).toContain(advice)
})

it.each([
  ["Plugin 'mysql_native_password' is not loaded", 1524, 'HY000', 'permanent', 'briefly'],
  ['Account is locked', 3118, 'HY000', 'permanent', 'never'],
  ['Too many connections', 1040, undefined, 'not-executed', 'backoff'],
  ['the database system is starting up', undefined, '57P03', 'not-executed', 'backoff'],
])(
  'a database login is retried only if its error can be temporary ("%s")',
  (message, errorNumber, sqlState, kind, strategy) => {
    const url = parseDatabaseUrl('mysql://localhost/shop')
    const target = { url, credentials: createCredentials(url, 'secret') }

    expect(classifyConnectFailure(new ServerError(message, { errorNumber, sqlState }), target)).toMatchObject({
      error: { kind },
      strategy,
    })
  },
)
