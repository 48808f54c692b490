import { chown, stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import path from 'node:path'
import { inspect } from 'node:util'
import { Signer } from '@aws-sdk/rds-signer'
import { createConnection } from 'mysql2/promise'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { listenLocally } from '../../scripts/support/ports.js'
import { usingDatabase } from '../../src/db/using-database.js'
import { startMysql } from '../../src/local/mysql/server.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import { migrate } from '../../src/store/migrate/migrator.js'
import { createCertificateAuthority } from '../support/network/certificate-authority.js'
import { changeUrl, captureSqlError, openForTest, openThroughProxy, run } from '../support/database/direct.js'
import { mysqlCalls } from '../support/database/mysql-connection.js'
import { describeDirectStore, buildMigrationOptions } from './direct-store-suite.js'

// The servers have awkward defaults, and the outbox's owner is not a superuser.
const [postgres, mysql, authority, otherAuthority] = await Promise.all([
  startPostgres({ passwordsOf: ['shop', 'rotated', 'iam'] }),
  startMysql({
    settings: [
      '--character-set-server=latin1',
      '--collation-server=latin1_swedish_ci',
      '--default-time-zone=+05:45',
      '--sql-mode=ANSI_QUOTES,NO_BACKSLASH_ESCAPES',
      '--autocommit=0',
    ],
  }),
  createCertificateAuthority(),
  createCertificateAuthority(),
])
afterAll(() => Promise.all([postgres.stop(), mysql.stop(), authority.remove(), otherAuthority.remove()]))

type Server = typeof postgres | typeof mysql
const password = 's3cret/@#%ü'
const buildUrl = (server: Server, query = ''): string =>
  `${server.engine}://shop:${encodeURIComponent(password)}@127.0.0.1:${server.port}/shop?${query}`
const administer = (server: Server, ...statements: string[]) =>
  usingDatabase({ kind: 'direct', url: server === mysql ? mysql.url('') : postgres.url() }, async (database) => {
    for (const sql of statements) {
      await run(database, sql)
    }
  })

await administer(
  postgres,
  `CREATE USER shop CREATEROLE PASSWORD '${password}'`,
  'CREATE USER rotated',
  'CREATE DATABASE shop OWNER shop',
  `ALTER DATABASE shop SET timezone = 'Asia/Kathmandu'`,
  `ALTER DATABASE shop SET datestyle = 'German'`,
  `ALTER DATABASE shop SET client_encoding = 'LATIN1'`,
)
await administer(
  mysql,
  `CREATE USER shop IDENTIFIED BY '${password}', rotated`,
  'CREATE DATABASE shop',
  // Release 0.1.0 needs utf8mb4 as the default.
  'CREATE DATABASE upgraded CHARACTER SET utf8mb4',
  'GRANT ALL ON shop.* TO shop, rotated',
  'GRANT ALL ON billing.* TO shop WITH GRANT OPTION',
  'GRANT ALL ON upgraded.* TO shop WITH GRANT OPTION',
  'GRANT CREATE ROLE ON *.* TO shop',
)

const secret = { text: '', reads: 0 }
const secretsManager = createServer((_request, response) => {
  secret.reads++
  response.end(JSON.stringify({ SecretString: secret.text }))
})
const secretsManagerPort = await listenLocally(secretsManager)
afterAll(() => void secretsManager.close())

vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${secretsManagerPort}`)
vi.stubEnv('AWS_REGION', 'eu-west-1').stubEnv('AWS_ACCESS_KEY_ID', 'test').stubEnv('AWS_SECRET_ACCESS_KEY', 'test')

/** Installs a server certificate for one host name. */
async function installCertificate(server: Server, name: string): Promise<void> {
  const { cert, key } = await authority.issue([name])
  const { uid, gid } = await stat(server.dataDirectory)
  const files: Record<string, string> =
    server === mysql
      ? { 'server-cert.pem': cert, 'server-key.pem': key, 'ca.pem': authority.cert }
      : { 'server.crt': cert, 'server.key': key, 'ca.pem': authority.cert }
  for (const [file, text] of Object.entries(files)) {
    await writeFile(path.join(server.dataDirectory, file), text, { mode: 0o600 })
    await chown(path.join(server.dataDirectory, file), uid, gid)
  }

  if (server === mysql) {
    return administer(mysql, 'ALTER INSTANCE RELOAD TLS')
  }
  await administer(postgres, 'ALTER SYSTEM SET ssl = on', `ALTER SYSTEM SET ssl_ca_file = 'ca.pem'`)
  await postgres.restart()
}

const trustedCaParam = `sslrootcert=${authority.certFile}`

describeDirectStore('the pg driver', buildUrl(postgres), async (script) => {
  const connection = await postgres.open('shop')
  await connection.query(`SET ROLE shop; ${script}`).finally(() => connection.close())
})
describeDirectStore('the mysql2 driver', buildUrl(mysql), async (script) => {
  const connection = await createConnection(
    changeUrl(buildUrl(mysql, 'allowPublicKeyRetrieval=true'), { pathname: 'upgraded' }),
  )
  await connection.query(`SET autocommit = 1, sql_mode = 'TRADITIONAL'`)
  await mysqlCalls(connection)
    .run(script)
    .finally(() => connection.end())
})

test('migrate() throws an error with the required GRANT if a MySQL user cannot create the schema', async () => {
  await expect(migrate(openForTest(buildUrl(mysql)), buildMigrationOptions('denied'))).rejects.toThrow(
    'GRANT ALL ON `denied`.* TO',
  )
})

test('a connection that requires TLS never falls back to plain text', async () => {
  await expect(run(openForTest(buildUrl(postgres, 'sslmode=require')), 'SELECT 1')).rejects.toThrow(
    'enable TLS on the server',
  )
})

describe.each([postgres, mysql])('a direct connection to $engine', (server) => {
  const tlsVersion =
    server === mysql ? `SHOW STATUS LIKE 'Ssl_version'` : 'SELECT * FROM pg_stat_ssl WHERE pid = pg_backend_pid()'
  const connect = async (query: string) => inspect(await run(openForTest(buildUrl(server, query)), tlsVersion))

  test('accepts a certificate only from the trusted authority, unless verification is off', async () => {
    await installCertificate(server, '127.0.0.1')

    expect(await connect(trustedCaParam)).toContain('TLSv1')
    expect(await connect('sslmode=no-verify')).toContain('TLSv1')
    for (const query of ['sslmode=require', 'sslmode=verify-ca', `sslrootcert=${otherAuthority.certFile}`]) {
      const error = await captureSqlError(connect(query))
      expect(error.message).toContain('set sslrootcert')
      expect(error.kind).toBe('permanent')
    }
  })

  test('rejects a certificate for another host except with verify-ca', async () => {
    await installCertificate(server, 'localhost')

    await expect(connect(trustedCaParam)).rejects.toThrow('use the host name in the certificate')
    expect(await connect(`${trustedCaParam}&host=localhost`)).toContain('TLSv1')
    expect(await connect(`${trustedCaParam}&sslmode=verify-ca`)).toContain('TLSv1')
  })

  test('presents a client certificate', async () => {
    await installCertificate(server, '127.0.0.1')
    const { certFile, keyFile } = await authority.issue(['shop'])
    if (server === mysql) {
      await administer(mysql, 'ALTER USER shop REQUIRE X509')
      onTestFinished(() => administer(mysql, 'ALTER USER shop REQUIRE NONE'))
    }

    expect(await connect(`${trustedCaParam}&sslcert=${certFile}&sslkey=${keyFile}`)).toContain(
      server === mysql ? 'TLSv1' : 'CN=shop',
    )
  })

  test.each([
    ['an error that omits the password if it is wrong', 'wrong-s3cret'],
    ['a credentials error if the password is empty', ''],
  ])('fails after one attempt with %s', async (_, wrongPassword) => {
    const { database, proxy } = await openThroughProxy(changeUrl(buildUrl(server), { password: wrongPassword }))

    const error = await captureSqlError(run(database, 'SELECT 1'))

    expect(error.message).toContain('check the username and password in the database URL')
    expect(inspect(error)).not.toContain('s3cret')
    expect(proxy.accepted()).toBe(1)
  })

  test('reads the secret again only after a rotation, even during an outage', async () => {
    const rotate = async (next: string) => {
      await administer(server, `ALTER USER rotated ${server === mysql ? 'IDENTIFIED BY' : 'PASSWORD'} '${next}'`)
      Object.assign(secret, { text: JSON.stringify({ username: 'rotated', password: next }), reads: 0 })
    }
    await rotate('first')
    const { database, proxy } = await openThroughProxy(buildUrl(server), 'rotated')

    for (let connection = 0; connection < 2; connection++) {
      await run(database, 'SELECT 1')
      await database.disconnect?.()
    }
    expect(secret.reads).toBe(1)

    await rotate('second')
    proxy.refuse()
    const rows = run(database, 'SELECT current_user AS name')
    await expect.poll(() => proxy.accepted()).toBeGreaterThan(5)
    proxy.restore()

    expect(inspect(await rows)).toContain('rotated')
    expect(secret.reads).toBe(1)
  })

  test('reconnects until the server accepts writes again', async () => {
    const setReadOnly = (value: string) =>
      administer(
        server,
        server === mysql
          ? `SET GLOBAL read_only = ${value}`
          : `ALTER DATABASE shop SET default_transaction_read_only = ${value}`,
      )
    const { database, proxy } = await openThroughProxy(buildUrl(server))
    await setReadOnly('on')

    const pendingWrite = database.execute({ sql: 'CREATE TABLE written (id integer)', repeatable: false })
    await expect
      .poll(() => proxy.accepted())
      .toBeGreaterThan(1)
      .finally(() => setReadOnly('off'))

    expect(await pendingWrite).toMatchObject({ repeated: false })
  })

  test('loses its row locks if the client stops reading a large result', async () => {
    const otherDatabase = openForTest(buildUrl(server))
    const { database, proxy } = await openThroughProxy(buildUrl(server))
    await run(otherDatabase, 'CREATE TABLE frozen (id integer PRIMARY KEY)')

    const [blockingTx, frozenTx] = [await otherDatabase.begin(), await database.begin()]
    await run(otherDatabase, `INSERT INTO frozen VALUES (1)`)
    await run(blockingTx, 'SELECT id FROM frozen WHERE id = 1 FOR UPDATE')
    await run(frozenTx, 'INSERT INTO frozen VALUES (2)')

    const sql = `SELECT repeat('x', 30000000) FROM frozen WHERE id = 1 FOR UPDATE`
    void run(frozenTx, sql).catch(() => undefined)
    const activity = server === mysql ? 'information_schema.processlist WHERE info' : 'pg_stat_activity WHERE query'
    await expect.poll(() => run(otherDatabase, `SELECT 1 FROM ${activity} = :sql`, { sql })).toHaveLength(1)

    proxy.hang()
    await blockingTx.commit()

    expect(await otherDatabase.execute({ sql: 'INSERT INTO frozen VALUES (2)', repeatable: false })).toMatchObject({
      updatedRows: 1,
    })
  })

  test('reconnects over TLS after the server crashes', async () => {
    await installCertificate(server, '127.0.0.1')
    const database = openForTest(buildUrl(server, trustedCaParam))
    const transaction = await database.begin()
    await run(database, 'SELECT 1')

    await server.crash()
    await server.restart()

    await expect(transaction.commit()).rejects.toMatchObject({ kind: 'transaction-lost' })
    expect(await run(database, 'SELECT 1')).toHaveLength(1)
  })
})

test('the error for a secret without credentials includes its name but not its value', async () => {
  secret.text = 's3cret'
  const error = await captureSqlError(run(openForTest(buildUrl(postgres), 'plain'), 'SELECT 1'))

  expect(error.message).toContain('secret plain must contain JSON')
  expect(inspect(error)).not.toContain('s3cret')
})

// Only RDS can verify a token. Freeze the clock so that the expected token can serve as the user's password.
test('a database URL with auth=iam gets a new RDS authentication token for each connection', async () => {
  await installCertificate(postgres, '127.0.0.1')
  await administer(postgres, 'CREATE USER iam')
  onTestFinished(() => void vi.useRealTimers())
  const database = openForTest(buildUrl(postgres, `user=iam&auth=iam&${trustedCaParam}`))

  for (const time of ['2030-01-01T10:00Z', '2030-01-01T11:00Z']) {
    vi.setSystemTime(time)
    const token = await new Signer({ hostname: '127.0.0.1', port: postgres.port, username: 'iam' }).getAuthToken()
    await administer(postgres, `ALTER USER iam PASSWORD '${token}'`)
    expect(await run(database, 'SELECT current_user AS name')).toEqual([{ name: 'iam' }])
    await database.disconnect?.()
  }
})
