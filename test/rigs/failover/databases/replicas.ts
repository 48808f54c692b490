import { execFile } from 'node:child_process'
import { appendFile, chown, mkdtemp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { waitFor } from '../../../../scripts/support/poll.js'
import { resolveServerIdentity, resolveTemporaryRoot } from '../../../../src/local/server/identity.js'
import {
  Database,
  getServiceUrl,
  queryServer,
  startMysqlServer,
  startPostgresServer,
  type DatabaseServer,
} from '../database.js'

const REPLICATION_TIMEOUT_SECONDS = 120

/** A primary that confirms a commit only after its replica has received it. */
export interface ReplicatedDatabase {
  readonly database: Database
  /** Makes the replica writable and points the endpoint to it. */
  promote(): Promise<void>
}

export async function startPostgresPair(tools: RunTools): Promise<ReplicatedDatabase> {
  const database = await Database.create(await startPostgresServer(tools), tools)
  const { primary } = database
  const [files] = await queryServer<{ hba_file: string }>(primary, 'SHOW hba_file')
  await appendFile(files!.hba_file, 'host replication all 127.0.0.1/32 trust\n')
  await queryServer(primary, 'SELECT pg_reload_conf()')

  const replica = await startPostgresServer(tools, { dataDirectory: await takeBaseBackup(primary, tools) })
  await changePostgresSetting(primary, 'synchronous_standby_names', '*')
  await waitForRow(primary, `SELECT FROM pg_stat_replication WHERE sync_state = 'sync' AND state = 'streaming'`)

  return {
    database,
    async promote() {
      await queryServer(replica, 'SELECT pg_promote()')
      database.switchTo(replica)
    },
  }
}

/** Returns the data directory for a standby. */
async function takeBaseBackup(primary: DatabaseServer, tools: RunTools): Promise<string> {
  const identity = await resolveServerIdentity(undefined)
  const directory = await mkdtemp(join(await resolveTemporaryRoot(identity), 'outbox-failover-'))
  tools.atEnd(() => rm(directory, { recursive: true, force: true }))
  if (identity !== undefined) {
    await chown(directory, identity.uid, identity.gid)
  }

  const source = ['--dbname', getServiceUrl(primary), '--checkpoint=fast']
  const target = ['--pgdata', directory, '--write-recovery-conf', '--no-sync']
  await promisify(execFile)('pg_basebackup', [...source, ...target], { ...identity, cwd: directory })
  return directory
}

/** Changes a setting for new and open sessions. */
export async function changePostgresSetting(server: DatabaseServer, name: string, value: string): Promise<void> {
  await queryServer(server, `ALTER SYSTEM SET ${name} = '${value}'`)
  await queryServer(server, 'SELECT pg_reload_conf()')
}

const MYSQL_REPLICATION = [
  '--log-bin=binlog',
  '--log-bin-trust-function-creators=1',
  '--relay-log=relay',
  '--sync-binlog=0',
  '--gtid-mode=ON',
  '--enforce-gtid-consistency=ON',
  '--plugin-load-add=semisync_source.so;semisync_replica.so',
  '--rpl-semi-sync-replica-enabled=ON',
  // Never fall back to asynchronous replication, which could lose a confirmed commit.
  '--rpl-semi-sync-source-timeout=3600000',
]

export async function startMysqlPair(tools: RunTools): Promise<ReplicatedDatabase> {
  const [primary, replica] = await Promise.all([
    startMysqlServer(tools, [...MYSQL_REPLICATION, '--server-id=1']),
    startMysqlServer(tools, [...MYSQL_REPLICATION, '--server-id=2']),
  ])
  const database = await Database.create(primary, tools)

  // The service's database doesn't exist on the replica yet.
  const admin = await replica.open('mysql')
  tools.atEnd(() => admin.close())
  const { user, password } = primary.superuser
  await admin.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${primary.port}, SOURCE_USER = '${user}',
       SOURCE_PASSWORD = '${password}', GET_SOURCE_PUBLIC_KEY = 1, SOURCE_AUTO_POSITION = 1`,
  )
  await admin.query('START REPLICA')
  await admin.query('SET GLOBAL super_read_only = ON')

  await queryServer(primary, 'SET GLOBAL rpl_semi_sync_source_enabled = ON')
  await waitForRow(primary, `SHOW STATUS WHERE variable_name = 'Rpl_semi_sync_source_clients' AND value = '1'`)

  return {
    database,
    async promote() {
      await admin.query('STOP REPLICA IO_THREAD')
      const [status] = await admin.query<{ Retrieved_Gtid_Set: string }>('SHOW REPLICA STATUS')
      await waitForRow(replica, `SELECT 1 WHERE GTID_SUBSET('${status!.Retrieved_Gtid_Set}', @@gtid_executed)`)
      await admin.query('STOP REPLICA')
      await admin.query('SET GLOBAL read_only = OFF')
      database.switchTo(replica)
    },
  }
}

/** Waits until a query about the state of replication returns a row. */
export async function waitForRow(server: DatabaseServer, sql: string): Promise<void> {
  const options = { seconds: REPLICATION_TIMEOUT_SECONDS }
  await waitFor(`a row from ${sql}`, options, async () => (await queryServer(server, sql)).length > 0)
}
