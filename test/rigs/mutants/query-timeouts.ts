import type { Mutant } from './mutant.js'

const QUERY_TIMEOUT = 'src/client/drivers/query-timeout.ts'
const KYSELY_GATE = 'src/client/drivers/kysely-gate.ts'
const PRISMA_POOL = 'src/client/drivers/prisma-pool.ts'
const TESTS = 'test/db/postgres/inbox-query-timeout.test.ts'

/** Mutants for the statements that pg's `query_timeout` drops. */
export const mutantsOfQueryTimeouts: readonly Mutant[] = [
  {
    name: 'keep-a-connection-after-a-dropped-rollback',
    breaks: 'a step whose rollback pg dropped commits together with its fallback',
    file: QUERY_TIMEOUT,
    find: 'if (isQueryTimeout(error)) {\n        closeConnection(client)',
    replace: 'if (false) {\n        closeConnection(client)',
    killers: [{ file: TESTS, test: 'is closed if its rollback times out' }],
  },
  {
    name: 'close-after-an-answered-rollback',
    breaks: 'a single connection is closed although the server answered its rollback',
    file: QUERY_TIMEOUT,
    find: 'if (isQueryTimeout(error)) {\n        closeConnection(client)',
    replace: 'if (error) {\n        closeConnection(client)',
    killers: [{ file: TESTS, test: 'stays open if the server rejects a rollback' }],
  },
  {
    name: 'ignore-a-dropped-release',
    breaks: 'a step whose savepoint release pg dropped commits together with its fallback',
    file: QUERY_TIMEOUT,
    find: '(rollback|commit|release)',
    replace: '(rollback)',
    killers: [{ file: TESTS, test: 'never commits a step and its fallback' }],
  },
  {
    name: 'close-after-a-slow-commit',
    breaks: 'a single connection is closed although its commit reached the server',
    file: QUERY_TIMEOUT,
    find: ' || client.readyForQuery !== false',
    replace: '',
    killers: [{ file: TESTS, test: 'stays open if a commit times out after reaching the server' }],
  },
  {
    name: 'watch-the-services-transactions',
    breaks: "the inbox closes a single connection during the service's own transaction",
    file: QUERY_TIMEOUT,
    find: 'watch.watchers > 0',
    replace: 'true',
    killers: [{ file: TESTS, test: "stays open if a rollback times out in the service's own transaction" }],
  },
  {
    name: 'wrap-every-pg-client',
    breaks: 'the inbox modifies clients that have no query_timeout',
    file: QUERY_TIMEOUT,
    find: ' || !(Number(client.connectionParameters.query_timeout) > 0)',
    replace: '',
    killers: [{ file: TESTS, test: "isn't modified if it has no query_timeout" }],
  },
  {
    name: 'reuse-a-connection-that-is-rolling-back',
    breaks: 'Knex hands a blocked connection to the next transaction',
    file: QUERY_TIMEOUT,
    find: '(findWatch(client)?.pendingRollbacks ?? 0) > 0',
    replace: 'false',
    killers: [{ file: TESTS, test: 'is closed if its library stops waiting for the rollback' }],
  },
  {
    name: 'stay-quiet-about-a-hidden-connection',
    breaks: 'nobody learns that a wrapper can commit a failed handler',
    file: QUERY_TIMEOUT,
    find: 'isHidden = client !== NEVER_REUSED && !isPgClient(client)',
    replace: '',
    killers: [{ file: TESTS, test: 'warns about a timeout only if it cannot close the connection' }],
  },
  {
    name: 'release-without-a-queued-rollback',
    breaks: 'an older Kysely commits half of a failed handler',
    file: KYSELY_GATE,
    find: 'error !== workError && isQueryTimeout(error)',
    replace: 'false',
    killers: [{ file: TESTS, test: 'runs the redelivery if the rollback times out' }],
  },
  {
    name: 'leave-the-gate-open-after-a-dropped-rollback',
    breaks: 'Kysely commits a failed step together with its fallback',
    file: KYSELY_GATE,
    find: 'findEndingKeyword(query.sql) !== undefined',
    replace: 'false',
    killers: [{ file: TESTS, test: 'never commits a step and its fallback' }],
  },
  {
    name: 'ignore-mikro-orms-dropped-rollback',
    breaks: 'MikroORM commits a failed step together with its fallback',
    file: 'src/client/drivers/mikro-orm-savepoints.ts',
    find: 'timeout = error as Error',
    replace: '',
    killers: [{ file: TESTS, test: 'fails a MikroORM handler that continues' }],
  },
  {
    name: 'miss-prismas-open-connections',
    breaks: 'connections that Prisma opened before the inbox are reused after a dropped rollback',
    file: PRISMA_POOL,
    find: 'pool._clients ?? []',
    replace: '[]',
    killers: [{ file: TESTS, test: 'is watched if the adapter was given a pool that is already connected' }],
  },
  {
    name: 'miss-prismas-own-pool',
    breaks: 'the pool that Prisma creates reuses connections after a dropped rollback',
    file: PRISMA_POOL,
    find: 'watchPool(pool as PgPool)',
    replace: '',
    killers: [{ file: TESTS, test: 'is watched if Prisma connects after the inbox is created' }],
  },
  {
    name: 'stay-quiet-about-prismas-hidden-pool',
    breaks: 'nobody learns that Prisma can commit a failed handler',
    file: PRISMA_POOL,
    find: 'let isWatching = false',
    replace: 'let isWatching = true',
    killers: [{ file: TESTS, test: 'warnings for two timeouts' }],
  },
]
