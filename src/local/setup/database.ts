import type { Backlog } from '../../core/model/backlog.js'
import { userName, userRoles, type UserRole } from '../../core/model/database-user.js'
import type { SqlDatabase, SqlExecutor, SqlRow } from '../../core/ports/index.js'
import { usingDatabase } from '../../db/using-database.js'
import { toDatabaseOptions } from '../shared/database-options.js'
import { generatePassword } from '../../secrets/login.js'
import type { UserSecrets } from '../../secrets/user-secrets.js'
import { schemaSql } from '../../store/migrate/schema-sql.js'
import { createOutboxStore } from '../../store/relay/outbox-store.js'
import { splitScript } from '../mysql/client.js'
import { ACCOUNT, REGION } from '../protocol/service-call.js'
import { secretArn, type SecretsManager } from '../secrets/secrets-manager.js'
import type { DatabaseLogin, LocalDatabaseServer } from '../server/contract.js'
import type { LocalStackDescription } from './contract.js'

export const RESOURCE_ARN = `arn:aws:rds:${REGION}:${ACCOUNT}:cluster:local`
export const INSTALLATION = 'local'

export type LoginName = 'owner' | UserRole

/** The secret of a function's user, or of the database's owner. */
export const loginSecretArn = (login: LoginName): string => secretArn(`outbox/${login}`)

/**
 * The secrets for the users that the migration creates. Local functions have the same database privileges as on AWS.
 */
export const USER_SECRETS: UserSecrets = Object.fromEntries(userRoles.map((role) => [role, loginSecretArn(role)]))

/** Creates the same secrets as an AWS deployment. */
export function createSecrets(secrets: SecretsManager, { user, password }: DatabaseLogin): void {
  secrets.create('outbox/owner', JSON.stringify({ username: user, password }))
  for (const role of userRoles) {
    secrets.create(
      `outbox/${role}`,
      JSON.stringify({ username: userName(INSTALLATION, role), password: generatePassword() }),
    )
  }
}

/** The stack's internal database connection. It bypasses the Data API so that it doesn't affect the call counts. */
export interface OutboxDatabase {
  backlog(): Promise<readonly Backlog[]>
  run(sql: string): Promise<unknown>
  /**
   * Installs the schema in an empty database using the SQL script, which saves hundreds of Data API calls during
   * migration.
   */
  install(): Promise<void>
  close(): Promise<void>
}

/** Creates the databases if they don't exist. */
export async function prepareDatabase(server: LocalDatabaseServer, schema: string): Promise<OutboxDatabase> {
  const { service, functions } = server.databases(schema)
  await (await server.open(functions)).close()
  const database = await server.open(service)

  const executor: SqlExecutor = {
    serverVersion: async () => {
      const [row] = await database.query<{ readonly version: string }>('SELECT version() AS version')
      return row?.version ?? ''
    },
    execute: async ({ sql }) => ({ rows: await database.query<SqlRow>(sql), updatedRows: 0, repeated: false }),
  }
  const store = createOutboxStore(executor, { schema })

  return {
    backlog: () => store.backlog(),
    run: (sql) => database.query(sql),
    async install() {
      const script = schemaSql({ schema, engine: server.engine })
      // The pool has only one connection at this point, so all statements run in the same session.
      for (const sql of server.engine === 'mysql' ? splitScript(script) : [script]) {
        await database.query(sql)
      }
    },
    close: () => database.close(),
  }
}

/** Runs `work` on the database of a stack, through its Data API. */
export function withDataApi<Result>(
  stack: LocalStackDescription,
  work: (database: SqlDatabase) => Promise<Result>,
): Promise<Result> {
  return usingDatabase(toDatabaseOptions(stack), work)
}
