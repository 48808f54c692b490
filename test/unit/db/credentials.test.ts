import { afterEach, expect, test, vi } from 'vitest'
import { createCredentials } from '../../../src/db/direct/credentials.js'
import { parseDatabaseUrl } from '../../../src/db/direct/url.js'

afterEach(() => void vi.unstubAllEnvs())

test.each([
  ['postgres://app@db/shop', 'from-pgpassword'],
  ['mysql://app@db/shop', 'from-mysql-pwd'],
  ['postgres://app:from-url@db/shop', 'from-url'],
])('the database URL %s uses the password "%s" if PGPASSWORD and MYSQL_PWD are set', async (url, password) => {
  vi.stubEnv('PGPASSWORD', 'from-pgpassword')
  vi.stubEnv('MYSQL_PWD', 'from-mysql-pwd')

  const login = await createCredentials(parseDatabaseUrl(url), undefined).read()

  expect(login).toEqual({ username: 'app', password })
})
