import { X509Certificate } from 'node:crypto'
import { inspect } from 'node:util'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { readTlsOptions } from '../../../src/db/direct/tls.js'
import { parseDatabaseUrl } from '../../../src/db/direct/url.js'

test.each([
  [
    'postgres://app:pw@db/shop\n',
    { engine: 'postgres', user: 'app', database: 'shop', redacted: 'postgres://app@db:5432/shop' },
  ],
  ['postgresql://app:pw@db:6432/shop?schema=public&pgbouncer=true', { port: 6432, database: 'shop' }],
  [
    'jdbc:mysql://db/shop?user=app&password=pw&serverTimezone=UTC',
    { engine: 'mysql', redacted: 'mysql://app@db:3306/shop' },
  ],
  ['postgresql+psycopg://app@tenant:pw@[::1]/my%20shop', { user: 'app@tenant', host: '::1', database: 'my shop' }],
  ['postgres://app:pw@/shop?host=/run/postgresql', { socketPath: '/run/postgresql/.s.PGSQL.5432', sslMode: 'disable' }],
  ['mysql://app:pw@localhost?socket=/run/mysqld.sock', { socketPath: '/run/mysqld.sock', database: '' }],
  ['mysql://app:pw@db/shop?sslcert=ca.pem', { sslFiles: { sslrootcert: 'ca.pem', sslcert: undefined } }],
  ['"postgres://app:pw@db/shop"\r', { database: 'shop' }],
  ["\uFEFF'mysql://app:pw@db/shop?ssl-mode=REQUIRED'", { database: 'shop', warning: undefined }],
  ['trilogy://app:pw@my_db/shop', { engine: 'mysql', host: 'my_db' }],
  ['postgis://app:pw@db?dbname=shop', { engine: 'postgres', database: 'shop', warning: undefined }],
  ['postgres://app:pw@db/shop?options=-c+search_path%3Dshop', { options: '-c search_path=shop' }],
  ['postgres://app:pw@db/shop?options=-c%20timezone%3D+02', { options: '-c timezone=+02' }],
])('parseDatabaseUrl reads the connection settings from %j', (text, expected) => {
  const url = parseDatabaseUrl(text)

  expect(url).toMatchObject(expected)
  expect(url.password()).toBe('pw')
})

test.each([
  ['db/shop', 'verify-full'],
  ['db/shop?sslmode=require', 'verify-full'],
  ['db/shop?sslmode=prefer', 'verify-full'],
  ['127.0.0.1.example/shop', 'verify-full'],
  ['localhost/shop?host=db', 'verify-full'],
  ['localhost/shop?auth=iam', 'verify-full'],
  ['localhost/shop?sslrootcert=ca.pem', 'verify-full'],
  ['db/shop?ssl-mode=VERIFY_CA', 'verify-ca'],
  ['db/shop?sslaccept=accept_invalid_certs', 'no-verify'],
  ['db/shop?useSSL=false', 'disable'],
  ['127.0.0.1/shop', 'disable'],
  ['db/shop?sslmode=require&sslaccept=accept_invalid_certs', 'no-verify'],
  ['db/shop?sslmode=prefer&sslaccept=accept_invalid_certs', 'no-verify'],
  ['db/shop?sslmode=verify-full&sslaccept=accept_invalid_certs', 'verify-full'],
  ['db/shop?sslmode=require&ssl=false', 'verify-full'],
  ['localhost/shop?sslmode=prefer&sslaccept=accept_invalid_certs', 'disable'],
  ['localhost/shop?ssl={"rejectUnauthorized":true}', 'verify-full'],
  ['localhost/shop?ssl=%7B%22rejectUnauthorized%22%3A%20false%7D', 'no-verify'],
  ['localhost/shop?ssl={}', 'verify-full'],
])('the database URL mysql://app@%s uses the TLS mode %s', (rest, mode) => {
  expect(parseDatabaseUrl(`mysql://app@${rest}`).sslMode).toBe(mode)
})

test.each([
  ['sqlite://shop', 'is not a valid URL'],
  ['postgres://app@db', 'has no database'],
  ['postgres:///shop', 'has no host'],
  ['postgres://app@db:70000/shop', 'has an invalid port'],
  ['postgres://app@db/shop?sslmode=verify', 'has sslmode=verify; allowed: verify-full'],
  ['postgres://app@db/shop?sslcrl=list.pem', 'has the unsupported parameter sslcrl'],
  ['postgres://app@db/shop?auth=aws', 'has auth=aws; allowed: password, iam'],
  ['postgres://app@db/shop?auth=iam&sslmode=disable', 'has sslmode=disable, but auth=iam needs TLS'],
])('--database-url %s is rejected as invalid', (text, problem) => {
  expect(() => parseDatabaseUrl(text, '--database-url')).toThrow(`--database-url ${problem}`)
})

test.each([
  '',
  'DATABASE_URL="postgres://app:s3cret@db/shop"',
  "psql 'postgres://app:s3cret@db/shop'",
  '${DATABASE_URL}',
  'postgres://app:s3cret@$DB_HOST/shop',
  '“postgres://app:s3cret@db/shop”',
  'mariadb://app:s3cret@db/shop',
  'prisma+postgres://db/?api_key=s3cret',
  'app:s3cret@tcp(db:3306)/shop',
  'host=db dbname=shop password=s3cret',
  'Server=db;User Id=app;Password=s3cret',
  'mysql:host=db;dbname=shop',
  'ecto://app:s3cret@db/shop',
  'postgres://app:s3cret@db/shop # production',
  'postgres://app:s3cret@db\n/shop',
  'postgres://app:s3cret@a:5432,b:5432/shop?target_session_attrs=read-write',
  'postgres://app:s3cret@/shop?host=a,b&port=5432,5433',
  'postgres://app:s3cret%@db/shop',
  'postgres://app:s3,cret/@db/shop',
  'postgres://app:s3cret#@db/shop',
  'jdbc:postgresql://db/shop?user=app@server&password=s3cret',
  'postgres://app:s3cret@db/shop?a=1&amp;b=2',
  'postgres://app:s3cret@db/shop?options=-c a=b',
  'postgres://app:s3cret@db/shop&sslmode=require',
  'postgres://app:s3cret@db/shop?schema=a?sslmode=require',
  'postgres://app:s3cret@db:PORT/shop',
  'postgres://app:s3cret/shop',
])('the invalid database URL %j is rejected with an error that shows the format and hides the password', (text) => {
  expect(() => parseDatabaseUrl(text)).toThrow('Use the format postgres://user:password@host:5432/database')
  expect(() => parseDatabaseUrl(text)).not.toThrow('s3')
})

test.each([
  [
    'postgres://app@db/shop?schema=public&pgbouncer=true',
    'schema, pgbouncer. The outbox schema is configured separately',
  ],
  [
    'postgres://app@db/shop?sslmode=require&channel_binding=require',
    'channel_binding. The connection uses sslmode=verify-full',
  ],
  ['mysql://app@localhost/shop?tls=true', 'tls. The connection uses sslmode=disable'],
  [
    'mysql://app@db/shop?sslmode=verify-ca&sslaccept=accept_invalid_certs',
    'sslaccept. The connection uses sslmode=verify-ca',
  ],
  ['mysql://app@db/shop?sslmode=no-verify&sslrootcert=ca.pem', 'sslrootcert. The connection uses sslmode=no-verify'],
  ['mysql://app@db/shop?sslrootcert=ca.pem&sslcert=client.pem', 'sslcert. The connection uses sslmode=verify-full'],
  ['mysql://app@db/shop?options=x&port=1&port=2&user=&compress', 'options, port, user, compress'],
  ['mysql://db/shop?user=app&password=a&b=c', 'number 3 (after password)'],
  ['postgres://app@db/shop?sslmode=require&ssl=true&sslaccept=strict&sslmode=require&options=x', undefined],
])('parseDatabaseUrl warns about exactly those parameters that it ignores, if any, in %s', (text, ignored) => {
  expect(parseDatabaseUrl(text).warning?.split('ignores: ')[1]).toBe(ignored)
})

test('any password in a database URL parses when percent-encoded and never leaks when unencoded', async () => {
  const inspectResult = (text: string): string => {
    try {
      return inspect(parseDatabaseUrl(text))
    } catch (error) {
      return inspect(error)
    }
  }
  const unit = fc.constantFrom('s3cret', '12', '@', ':', '/', '?', '#', '%', '&', '=', ' ', '+', 'ü')

  await fc.assert(
    fc.property(fc.string({ unit, minLength: 1 }), (password) => {
      expect(parseDatabaseUrl(`mysql://app:${encodeURIComponent(password)}@db/shop`).password()).toBe(password)
      expect(inspectResult(`mysql://app:${password}@db/shop`)).not.toContain('s3cret')
      expect(inspectResult(`mysql://db/shop?password=${password}`)).not.toContain('s3cret')
    }),
    { examples: [['12/s3cret'], ['@s3cret?'], ['@s3cret#']] },
  )
})

test('a connection to an RDS host trusts the RDS and RDS Proxy certificate authorities', async () => {
  const tls = await readTlsOptions(parseDatabaseUrl('postgres://shop.example.eu-west-1.rds.amazonaws.com/shop'))
  const subjects = (tls?.ca as string[]).map((pem) => new X509Certificate(pem).subject).join()

  expect(subjects).toContain('Amazon RDS eu-west-1 Root CA RSA2048 G1')
  expect(subjects).toContain('Amazon Root CA 1')
})

test.each([
  ['missing.pem', 'cannot be read (ENOENT)'],
  ['package.json', 'is not in PEM format'],
])('sslrootcert=%s is rejected because it is not a readable PEM file', async (file, problem) => {
  await expect(readTlsOptions(parseDatabaseUrl(`mysql://db?sslrootcert=${file}`))).rejects.toThrow(
    `"${file}", which ${problem}`,
  )
})
