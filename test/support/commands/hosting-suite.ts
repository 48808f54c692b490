import { writeFile } from 'node:fs/promises'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { startDatabaseServer } from '../../../src/local/setup/database-server.js'
import { type RelayLogEntry, runRelay } from '../../../src/runtime/process/index.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { changeUrl, openForTest, run } from '../database/direct.js'
import { runOnDatabase } from './fake-terminal.js'
import type { Ended } from './outbox-command.js'
import { insertEvents, startProcessRig } from './relay-process.js'

const outbox = (url: string, line: string): Promise<Ended> => runOnDatabase(url, line.split(' '))

async function migrate(url: string, options = ''): Promise<void> {
  expect(await outbox(url, `migrate ${options}`.trim())).toMatchObject({ code: 0 })
}

/**
 * Starts a server and installs the outbox as `app`, a user with only the privileges suggested by the first migration's
 * error.
 */
async function startHostedServer(engine: EngineName, onFinished: (cleanUp: () => Promise<void>) => void) {
  const server = await startDatabaseServer({ engine })
  const admin = await server.open('shop')
  onFinished(async () => {
    await admin.close()
    await server.stop()
  })

  const createUser = async (username: string): Promise<string> => {
    await admin.query(`CREATE USER ${username} ${engine === 'mysql' ? 'IDENTIFIED BY' : 'PASSWORD'} 'secret'`)
    return changeUrl(server.url(engine === 'mysql' ? '' : 'shop'), { username, password: 'secret' })
  }

  /** Runs and returns the GRANT statements that an error message suggests. */
  const follow = async ({ err }: Ended): Promise<readonly string[]> => {
    const statements = /run: (GRANT .*)/.exec(err)?.[1]?.split('; ') ?? []
    expect(statements, err).not.toEqual([])
    for (const sql of statements) {
      await admin.query(sql)
    }
    return statements
  }

  const ownerUrl = await createUser('app')
  const failedMigration = await outbox(ownerUrl, 'migrate')
  const advised = await follow(failedMigration)
  const migration = await outbox(ownerUrl, 'migrate')

  const rig = await startProcessRig(ownerUrl)
  onFinished(() => rig.stop())
  const once = `run --once --config ${rig.file}`
  return { admin, adminUrl: server.url('shop'), createUser, follow, ownerUrl, advised, migration, rig, once }
}

/** Tests the product with the privileges and failures of a typical hosted database. */
export async function describeHosting(engine: EngineName): Promise<void> {
  const shared = await startHostedServer(engine, afterAll)
  const { admin, adminUrl, createUser, follow, ownerUrl, rig, once } = shared
  if (engine === 'postgres') {
    await admin.query('ALTER ROLE app CREATEROLE')
    await migrate(ownerUrl)
  }
  const restoreConfiguration = () => migrate(adminUrl, `--config ${rig.file}`)

  const writeConfigOption = async (changes: object): Promise<string> => {
    await writeFile(`${rig.file}.other`, JSON.stringify({ ...rig.config, ...changes }))
    return `--config ${rig.file}.other`
  }
  const collectLogs = async (
    logId: string,
    changes: object,
    databaseUrl = ownerUrl,
  ): Promise<readonly RelayLogEntry[]> => {
    const logs: RelayLogEntry[] = []
    await runRelay({
      config: { ...rig.config, ...changes },
      databaseUrl,
      once: true,
      log: (entry) => void logs.push(entry),
    })
    return logs.filter((entry) => entry.logId === logId)
  }

  describe('privileges', () => {
    it('the grants suggested by a failed migration are enough to install and use the outbox', async () => {
      // On PostgreSQL, the shared server's owner also has CREATEROLE, which the advice doesn't include.
      const hosted = engine === 'postgres' ? await startHostedServer(engine, onTestFinished) : shared
      hosted.rig.received.length = 0

      expect(hosted.advised).toEqual(
        engine === 'postgres'
          ? ['GRANT CREATE ON DATABASE shop TO app']
          : [
              'GRANT ALL ON `outbox`.* TO `app`@`%` WITH GRANT OPTION',
              'GRANT CREATE ROLE, PROCESS ON *.* TO `app`@`%`',
            ],
      )

      await run(openForTest(hosted.ownerUrl), insertEvents([1]))
      expect(await outbox(hosted.ownerUrl, hosted.once)).toMatchObject({ code: 0, err: '' })
      expect(hosted.rig.received).toEqual(['{"n":1}'])
      expect(await outbox(hosted.ownerUrl, 'doctor')).toMatchObject({ code: 0 })
    })

    it.runIf(engine === 'postgres')(
      'outbox migrate warns instead of creating database roles until the schema owner has CREATEROLE',
      async () => {
        const hosted = await startHostedServer(engine, onTestFinished)

        expect(hosted.migration.out).toContain('roles: none\n')
        expect(hosted.migration.err).toContain('Services, relays and operators must connect as its owner')
        expect((await outbox(hosted.ownerUrl, 'migrate')).out).toContain('nothing to do')
        expect(await outbox(hosted.ownerUrl, 'verify')).toMatchObject({ code: 0 })

        const guestUrl = await hosted.createUser('guest')
        expect((await outbox(guestUrl, 'status')).err).toContain('this outbox has no roles, so connect as its owner')
        expect((await outbox(guestUrl, 'migrate')).err).toContain(
          'the outbox belongs to app, so run the migration as that role',
        )

        await hosted.admin.query('ALTER ROLE app CREATEROLE')
        expect(await outbox(hosted.ownerUrl, 'migrate')).toMatchObject({ code: 0, err: '' })
      },
    )

    it.runIf(engine === 'postgres')(
      'an owner without CREATEROLE can upgrade an outbox that has no outbox_eraser role',
      async () => {
        const roles = 'outbox_eraser, "outbox_eraser.shop.outbox"'
        await admin.query(`DROP OWNED BY ${roles}; DROP ROLE ${roles}; ALTER ROLE app NOCREATEROLE`)

        for (const isShared of [false, true]) {
          await admin.query(`UPDATE outbox.meta SET shared_roles = ${isShared}`)
          expect(await outbox(ownerUrl, 'migrate')).toMatchObject({ code: 0, err: '' })
          expect((await outbox(ownerUrl, 'migrate')).out).toContain('nothing to do')
        }
        expect(await outbox(ownerUrl, 'erase --key nobody --reason test')).toMatchObject({ code: 0 })

        await admin.query('ALTER ROLE app CREATEROLE')
        expect(await outbox(ownerUrl, 'migrate')).toMatchObject({ code: 0, err: '' })
      },
    )

    it('outbox migrate suggests only the missing privileges for an existing schema', async () => {
      const url = await createUser('partly')
      await admin.query('CREATE SCHEMA second')
      const existingPrivileges =
        engine === 'postgres' ? 'USAGE ON SCHEMA second' : 'SELECT, INSERT, UPDATE, DELETE, CREATE, DROP ON second.*'
      await admin.query(`GRANT ${existingPrivileges} TO partly`)
      if (engine === 'mysql') {
        await admin.query('GRANT CREATE USER, PROCESS ON *.* TO partly')
      }

      expect(await follow(await outbox(url, 'migrate --schema second'))).toEqual([
        engine === 'postgres'
          ? 'GRANT CREATE ON SCHEMA "second" TO partly'
          : 'GRANT INDEX, ALTER, EXECUTE, CREATE VIEW, CREATE ROUTINE, ALTER ROUTINE, TRIGGER ON `second`.* TO `partly`@`%` WITH GRANT OPTION',
      ])
      expect(await outbox(url, 'migrate --schema second')).toMatchObject({ code: 0 })
    })

    it('the grants suggested by a failed outbox migrate --inbox are enough to install the inbox', async () => {
      const url = await createUser('consumer')
      await follow(await outbox(url, 'migrate --inbox --schema stock'))
      expect(await outbox(url, 'migrate --inbox --schema stock')).toMatchObject({ code: 0, err: '' })
    })

    it.runIf(engine === 'mysql')(
      'outbox migrate succeeds without the PROCESS privilege and suggests granting it',
      async () => {
        await admin.query('REVOKE PROCESS ON *.* FROM app')
        const migrated = await outbox(ownerUrl, 'migrate')

        expect((await outbox(ownerUrl, 'doctor')).out).toContain('the user who ran the migration')
        expect([migrated.code, await follow(migrated)]).toEqual([0, ['GRANT PROCESS ON *.* TO `app`@`%`']])
      },
    )

    it('the grants suggested by permission errors are enough for a relay and an operator', async () => {
      for (const [user, line] of Object.entries({ relay: once, alice: 'status' })) {
        const url = await createUser(user)
        await follow(await outbox(url, line))
        const { code, out, err } = await outbox(url, line)
        expect({ code, err }).toEqual({ code: 0, err: '' })
        expect(out).not.toContain('WARN')
      }
    })
  })

  it('outbox doctor passes after its suggested grants are applied to a user with no role or only outbox_relay', async () => {
    // Doctor expects a recent relay run.
    await outbox(ownerUrl, once)

    const [bob, carol] = [await createUser('bob'), await createUser('carol')]
    const account = engine === 'mysql' ? "carol@'127.0.0.%'" : 'carol'
    if (engine === 'mysql') {
      await admin.query(`RENAME USER carol TO ${account}`)
    }
    await admin.query(`GRANT outbox_relay TO ${account}`)
    if (engine === 'mysql') {
      await admin.query(`SET DEFAULT ROLE ALL TO ${account}`)
    }

    for (const url of [bob, carol]) {
      const { out } = await outbox(url, 'doctor')
      for (const sql of /GRANT .*/.exec(out)?.[0].split('; ') ?? []) {
        await admin.query(sql)
      }
      expect(await outbox(url, 'doctor'), out).toMatchObject({ code: 0 })
    }
  })

  describe('a relay process', () => {
    it('logs configuration-drift when a route or Debezium setting differs from the database', async () => {
      const routes = [
        { eventType: 'Order_100%\\?*', to: ['hook', 'feed'], onFailure: 'skip' },
        { eventType: '*', to: 'hook' },
      ]
      const feed = { type: 'debezium', topic: 'orders', maxBytes: 500_000 }
      const migrated = { destinations: { ...rig.config.destinations, feed }, routes, source: 'orders' }
      expect(await outbox(adminUrl, `migrate ${await writeConfigOption(migrated)}`)).toMatchObject({ code: 0 })
      onTestFinished(restoreConfiguration)

      const findDrift = async (changes: object) =>
        (await collectLogs('configuration-drift', { ...migrated, ...changes })).map(
          ({ problem }) => String(problem).split('. If')[0],
        )

      expect(await findDrift({})).toEqual([])

      // No connector has created its slot, so a single run must not report success.
      const { err } = await outbox(ownerUrl, `run --once ${await writeConfigOption(migrated)}`)
      expect(err.includes("Debezium's replication slot")).toBe(engine === 'postgres')

      expect(await findDrift({ routes: [routes[0], { eventType: '*', to: 'feed' }] })).toEqual([
        'routes[1] is "*" to feed in this file, but the database uses "*" to hook',
      ])
      expect(await findDrift({ routes: [{ ...routes[0], onFailure: 'block' }, routes[1]] })).toHaveLength(1)
      expect(
        await findDrift({
          source: 'shop',
          destinations: { ...migrated.destinations, feed: { ...feed, maxBytes: 400_000 } },
        }),
      ).toEqual([
        'maxBytes is 400000 in this file, but the database uses 500000',
        'source is shop in this file, but the database uses orders',
        'source differs between this file and the last migration, and this process uses the value in the file',
      ])
    })

    it('logs configuration-drift for a changed webhook URL, format or retention without exposing the URL path', async () => {
      onTestFinished(restoreConfiguration)
      const { hook } = rig.config.destinations
      const file = { destinations: { hook: { ...hook, url: `${hook.url}/t0ken`, format: 'binary' } }, retentionDays: 1 }

      const logs = await collectLogs('configuration-drift', file)
      expect(logs.map(({ destination, problem }) => [destination, String(problem).split(' differs')[0]])).toEqual([
        ['hook', 'destinations.hook.format'],
        ['hook', 'destinations.hook.url'],
        [null, 'retentionDays'],
      ])

      expect(await outbox(adminUrl, `migrate ${await writeConfigOption(file)}`)).toMatchObject({ code: 0 })
      expect(await collectLogs('configuration-drift', file)).toEqual([])
      const stored = await admin.query('SELECT * FROM outbox.meta CROSS JOIN outbox.destinations')
      expect(
        JSON.stringify([logs, stored], (_, value: unknown) => (typeof value === 'bigint' ? 0 : value)),
      ).not.toContain('t0ken')

      // Simulate a migration by an earlier release, which stores no digests.
      await admin.query('UPDATE outbox.meta SET setting_digests = NULL')
      expect(await collectLogs('configuration-drift', {})).toEqual([])
    })

    it("logs configuration-drift when a destination's headers are added or removed, but not reordered", async () => {
      const withHeaders = (headers: object) => ({
        destinations: { hook: { ...rig.config.destinations.hook, headers } },
      })
      const [a, b] = [{ column: 'aggregate_id' }, { value: 'b' }]
      const drift = [{ problem: expect.stringMatching(/^destinations.hook.headers differs/) as string }]

      expect(await collectLogs('configuration-drift', withHeaders({ a, b }))).toMatchObject(drift)

      expect(await outbox(adminUrl, `migrate ${await writeConfigOption(withHeaders({ a, b }))}`)).toMatchObject({
        code: 0,
      })
      onTestFinished(restoreConfiguration)
      expect(await collectLogs('configuration-drift', withHeaders({ b, a }))).toEqual([])
      expect(await collectLogs('configuration-drift', {})).toMatchObject(drift)
    })

    it('logs configuration-drift for a changed alarms.backlogAgeSeconds until migrate applies it', async () => {
      onTestFinished(restoreConfiguration)
      const file = { alarms: { backlogAgeSeconds: 600 } }
      expect(await collectLogs('configuration-drift', file)).toMatchObject([
        {
          problem: expect.stringContaining(
            'alarms.backlogAgeSeconds is 600 in this file, but the database uses',
          ) as string,
        },
      ])
      expect(await outbox(adminUrl, `migrate ${await writeConfigOption(file)}`)).toMatchObject({ code: 0 })
      expect(await collectLogs('configuration-drift', file)).toEqual([])
    })

    it('logs setting-ignored for configuration properties and database URL parameters that it does not use', async () => {
      const url = changeUrl(ownerUrl, { search: 'connection_limit=5' })
      expect(await collectLogs('setting-ignored', { relays: 2, relay: { maxHelpers: 1 } }, url)).toMatchObject([
        { reason: 'the database URL has a parameter that the outbox ignores: connection_limit' },
        { reason: 'this process ignores the following configuration properties: relays, relay.maxHelpers' },
      ])
      expect((await outbox(url, 'status --json')).err).toBe(
        'outbox: OUTBOX_DATABASE_URL has a parameter that the outbox ignores: connection_limit\n',
      )
    })

    it('exits with 1 under --once if an event is still waiting for its next attempt when --timeout expires', async () => {
      const setNextAttempt = (time: string) => admin.query(`UPDATE outbox.queue SET next_at = '${time}'`)
      await admin.query(insertEvents([2]))
      // Delay the event, as happens when a crashed relay's lease expires.
      await setNextAttempt('2999-01-01')

      const { code, err } = await outbox(ownerUrl, `${once} --timeout 3`)
      expect(err).toContain('1 event could not be delivered (0 failed, 1 waiting)')
      expect(code).toBe(1)

      const log = ({ logId }: RelayLogEntry): void => {
        if (logId === 'relay-pass-completed') {
          void setNextAttempt('2000-01-01')
        }
      }
      expect(await runRelay({ config: rig.config, databaseUrl: ownerUrl, once: true, log })).toEqual({
        delivered: 1,
        failed: 0,
        waiting: 0,
      })
    })

    it('fails with --once and reports the cause if the database is read-only', async () => {
      const [enableReadOnly, disableReadOnly] =
        engine === 'postgres'
          ? ['ALTER ROLE app SET default_transaction_read_only = on', 'ALTER ROLE app RESET ALL']
          : ['SET GLOBAL super_read_only = ON', 'SET GLOBAL read_only = OFF']

      await admin.query('DELETE FROM outbox.passes')
      await admin.query(enableReadOnly)
      onTestFinished(async () => {
        await admin.query(disableReadOnly)
      })

      // Without the timeout, the pass would outlast this test.
      const { code, out, err } = await outbox(
        ownerUrl,
        `run --once --timeout 8 ${await writeConfigOption({ relay: { passSeconds: 600 } })}`,
      )

      expect(code).not.toBe(0)
      expect(err).toMatch(/read.only/)
      if (engine === 'postgres') {
        expect(out).toMatch(/"database-stalled".*read.only/)
      } else {
        expect((await outbox(ownerUrl, 'status')).out).toContain('this server is a replica or is read-only')
      }
    })
  })

  it.runIf(engine === 'postgres')('outbox migrate exits with 1 if it cannot build an index', async () => {
    await migrate(adminUrl, '--schema duplicates')
    await admin.query('DROP INDEX duplicates.events_idempotency_key')
    await admin.query(
      `INSERT INTO duplicates.events (event_type, payload, idempotency_key) VALUES ('A', '{}', 'k'), ('A', '{}', 'k')`,
    )

    const { code, err } = await outbox(adminUrl, 'migrate --schema duplicates')
    expect(err).toContain('could not be built')
    expect(code).toBe(1)
  })

  it('outbox migrate changes the installation name if the configuration file sets takeOverFrom', async () => {
    onTestFinished(async () => migrate(ownerUrl, await writeConfigOption({ takeOverFrom: 'store', source: 'shop' })))
    const { out } = await outbox(
      ownerUrl,
      `migrate ${await writeConfigOption({ installation: 'store', takeOverFrom: 'shop', source: 'shop' })}`,
    )
    expect(out).toContain('installation: store\n')
  })
}
