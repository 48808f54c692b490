// The undocumented members that src/client/drivers reads. If one is missing, its protection turns off without an error,
// and the other checks might not notice. This file runs in a service's folder.
/* oxlint-disable typescript/require-await -- the libraries need callbacks that return a promise */

/** Compares versions such as `7.5.0`. */
const isAtLeast = (version, oldest) => version.localeCompare(oldest, 'en', { numeric: true }) >= 0

/** Throws unless each dotted path leads to a value of the specified type, or to a value that a predicate accepts. */
function expectMembers(owner, value, members) {
  for (const [path, expected] of Object.entries(members)) {
    const member = path.split('.').reduce((parent, name) => parent?.[name], value)
    const isExpected = typeof expected === 'function' ? expected(member) : member !== null && typeof member === expected
    if (!isExpected) {
      throw new Error(`${owner} no longer has the expected ${path}`)
    }
  }
}

const is = (expected) => (member) => member === expected

function checkPgClient(client) {
  // The first statement is running, and the second is waiting.
  const answered = Promise.all([client.query('SELECT 1'), client.query('SELECT 2')])
  const prefix = '_queryQueue' in client ? '_' : ''

  expectMembers('pg', client, {
    [`${prefix}activeQuery.text`]: is('SELECT 1'),
    [`${prefix}queryQueue.0.text`]: is('SELECT 2'),
    [`${prefix}queryQueue.0.callback`]: 'function',
    ...('pipeline' in client && { _sentQueryQueue: Array.isArray }),
    connectionParameters: (parameters) => 'query_timeout' in Object(parameters),
    readyForQuery: is(false),
    escapeIdentifier: 'function',
  })
  return answered
}

/** Takes the connection of the callback API, which the promise API wraps. */
async function checkMysql2Connection(connection) {
  const send = (sql) => new Promise((resolve) => connection.query(sql, resolve))
  const answered = Promise.all([send('SELECT 1'), send('SELECT missing')])

  expectMembers('mysql2', connection, {
    '_command.sql': is('SELECT 1'),
    '_command.onResult': 'function',
    _commands: (queue) => queue?.peekAt(-1).sql === 'SELECT missing',
    '_commands.unshift': 'function',
    addCommand: 'function',
    handlePacket: 'function',
    'stream.destroy': 'function',
  })

  // The driver recognizes a deadlock by reading the error number from its packet.
  const { handlePacket } = connection
  const seen = { errorNumber: undefined }
  connection.handlePacket = (packet) => {
    seen.errorNumber ??= packet?.isError?.() ? packet.buffer?.readUInt16LE(packet.offset + 1) : undefined
    handlePacket.call(connection, packet)
  }
  const [, error] = await answered
  connection.handlePacket = handlePacket
  expectMembers("mysql2's packet", seen, { errorNumber: is(error.errno) })
}

const checkConnection = (connection, isMysql) =>
  isMysql ? checkMysql2Connection(connection) : checkPgClient(connection)

function checkPool(pool, isMysql) {
  if (isMysql) {
    expectMembers("mysql2's pool", pool, { 'pool.config.connectionLimit': is(2) })
  } else {
    expectMembers("pg's pool", pool, { 'options.max': is(2), _clients: Array.isArray })
  }
}

function checkPostgresJs(sql, tx) {
  expectMembers('postgres.js', sql, { begin: 'function', reserve: 'function' })
  expectMembers("postgres.js's transaction", tx, { savepoint: 'function', unsafe: 'function' })
}

async function checkKnexTransaction(trx, isMysql) {
  expectMembers('Knex', trx, {
    isTransaction: is(true),
    'executionPromise.then': 'function',
    'client.acquireConnection': 'function',
  })

  const connection = await trx.client.acquireConnection()
  expectMembers("Knex's connection", connection, { __knexUid: 'string' })
  await checkConnection(connection, isMysql)
}

async function checkKyselyTransaction(trx) {
  const executor = trx.getExecutor()
  expectMembers("Kysely's executor", executor, { withConnectionProvider: 'function', withoutPlugins: 'function' })
  await executor.provideConnection(async (connection) =>
    expectMembers("Kysely's connection", connection, { executeQuery: 'function', streamQuery: 'function' }),
  )
}

async function checkDrizzleOnDataApi(version) {
  const { RDSDataClient } = await import('@aws-sdk/client-rds-data')
  const { drizzle } = await import('drizzle-orm/aws-data-api/pg')
  const client = new RDSDataClient({ region: 'us-east-1', endpoint: 'http://127.0.0.1:9' })
  client.send = async () => ({ transactionId: 'open' })

  const options = { database: 'shop', resourceArn: 'cluster', secretArn: 'secret' }
  const database = version.startsWith('0.') ? drizzle(client, options) : drizzle({ client, ...options })
  await database.transaction(async (tx) =>
    expectMembers('Drizzle on the Data API', tx, {
      'session.transactionId': is('open'),
      'session.prepareQuery': 'function',
      'session.client': is(client),
      'session.client.config.serviceId': is('RDS Data'),
      'session.client.config.maxAttempts': 'function',
    }),
  )
}

async function checkPrismaAdapter(adapter) {
  expectMembers("Prisma's adapter", adapter, {
    provider: is('postgres'),
    adapterName: is('@prisma/adapter-pg'),
    'config.max': is(2),
  })

  const connected = await adapter.connect()
  const pool = connected.underlyingDriver?.()
  checkPool(pool, false)
  expectMembers("Prisma's adapter", new adapter.constructor(pool), { externalPool: is(pool) })
  await connected.dispose()
}

/** Each check runs in an open transaction. */
const checks = {
  async pg({ database, tx }) {
    checkPool(database, false)
    await checkPgClient(tx)
  },
  async mysql2({ database, tx, version }) {
    checkPool(database, true)
    expectMembers('mysql2', tx, { 'connection.release': 'function' })
    if (isAtLeast(version, '3.27.0')) {
      expectMembers('mysql2', tx, { 'connection.serverStatus': 'number' })
    }
    await checkMysql2Connection(tx.connection)
  },
  async postgres({ database, tx, version }) {
    checkPostgresJs(database, tx)
    expectMembers("postgres.js's transaction", tx, { rollback: isAtLeast(version, '4') ? 'function' : 'undefined' })
  },
  async drizzle({ database, tx, version, isMysql }) {
    expectMembers('Drizzle', tx, { 'session.client': 'object', nestedIndex: is(0) })
    await tx.transaction(async (nested) => expectMembers('Drizzle', nested, { nestedIndex: is(1) }))

    checkPool(database.session?.client, isMysql)
    await checkConnection(isMysql ? tx.session.client.connection : tx.session.client, isMysql)
    await checkDrizzleOnDataApi(version)
  },
  async 'drizzle-on-postgres-js'({ database, tx }) {
    checkPostgresJs(database.session?.client, tx.session?.client)
  },
  async kysely({ database, tx }) {
    expectMembers('Kysely', await import('kysely'), {
      'PostgresDriver.prototype.beginTransaction': 'function',
      'PostgresDriver.prototype.rollbackTransaction': 'function',
      'MysqlDriver.prototype.beginTransaction': 'function',
      'MysqlDriver.prototype.rollbackTransaction': 'function',
    })
    expectMembers("Kysely's builder", database.transaction(), { setIsolationLevel: 'function' })
    expectMembers("Kysely's executor", database.getExecutor(), { provideConnection: 'function' })
    await checkKyselyTransaction(tx)
  },
  async knex({ database, tx, version, isMysql }) {
    expectMembers('Knex', database, { queryBuilder: 'function' })
    await checkKnexTransaction(tx, isMysql)
    if (isAtLeast(version, '2.5.0')) {
      await tx.transaction(async (nested) => expectMembers('Knex', nested, { parentTransaction: is(tx) }))
    }

    // The inbox marks a connection that it has closed.
    const connection = await database.client.acquireConnection()
    connection.__knex__disposed = 'closed'
    await database.client.releaseConnection(connection)
    const next = await database.transaction((other) => other.client.acquireConnection())
    expectMembers("Knex's next connection", next, { __knex__disposed: 'undefined' })
  },
  async sequelize({ database, tx, isMysql }) {
    expectMembers('Sequelize', tx, { sequelize: is(database), connection: 'object', finished: 'undefined' })
    await checkConnection(tx.connection, isMysql)

    const finished = await database.transaction(async (other) => other)
    expectMembers('Sequelize', finished, { finished: is('commit') })
  },
  async typeorm({ tx, isMysql }) {
    expectMembers('TypeORM', tx, {
      'queryRunner.isTransactionActive': is(true),
      'queryRunner.transactionDepth': is(1),
      'queryRunner.manager': is(tx),
      'queryRunner.databaseConnection': 'object',
    })
    expectMembers("TypeORM's repository", tx.getRepository('Effect'), { target: is('Effect'), manager: is(tx) })
    await checkConnection(tx.queryRunner.databaseConnection, isMysql)
  },
  async 'mikro-orm'({ tx, version, isMysql }) {
    expectMembers('MikroORM', tx, { getTransactionContext: 'function', getUnitOfWork: 'function' })
    const transaction = tx.getTransactionContext()
    if (!isAtLeast(version, '7')) {
      return checkKnexTransaction(transaction, isMysql)
    }

    expectMembers("MikroORM's transaction", transaction, { isRolledBack: is(false) })
    await tx.transactional(async (nested) =>
      expectMembers("MikroORM's nested transaction", nested.getTransactionContext(), { savepointName: is('trx1') }),
    )
    if (!isMysql && isAtLeast(version, '7.1.9')) {
      expectMembers("MikroORM's connection", tx.getConnection(), { handlePoolErrors: 'function' })
    }
    return checkKyselyTransaction(transaction)
  },
  async prisma({ database, tx, version, isMysql }) {
    expectMembers('Prisma', tx, {
      _clientVersion: is(version),
      '_engine.name': is('ClientEngine'),
      '_engineConfig.logEmitter.on': 'function',
      '_engineConfig.adapter': is(database._engineConfig?.adapter ?? 'missing'),
    })
    if (isAtLeast(version, '7.5.0')) {
      const scope = tx[Symbol.for('prisma.client.transaction.scope_context')]
      expectMembers("Prisma's scope", scope, { 'scopeState.stack.length': is(1) })
    }

    const extended = database.$extends({ query: { $queryRaw: ({ query, args }) => query(args) } })
    for (const client of [database, extended]) {
      expectMembers('Prisma', { isOwn: Object.hasOwn(client, '_extensions') }, { isOwn: is(true) })
    }
    await extended.$transaction(async (extendedTx) =>
      expectMembers("Prisma's extension", extendedTx, {
        _extensions: (extensions) => extensions?.getAllQueryCallbacks('$none', '$queryRaw').length === 1,
        '$parent._extensions': (extensions) => extensions?.getAllQueryCallbacks('$none', '$queryRaw').length === 0,
      }),
    )

    if (!isMysql) {
      await checkPrismaAdapter(database._engineConfig.adapter)
    }
  },
  async 'prisma-8'({ tx }) {
    expectMembers('Prisma 8', tx, { invalidated: is(false), 'raw.sql': 'function', query: 'function' })
  },
}

/** Throws if the library is missing a member that we read. */
export function checkPrivateMembers(adapter, { begin, database, version, isMysql }) {
  return begin((tx) => checks[adapter]({ database, tx, version, isMysql }))
}
