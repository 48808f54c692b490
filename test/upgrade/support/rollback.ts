import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { describe, expect, inject, onTestFinished, test } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/data-api.js'
import { migrateInbox } from '../../../src/store/migrate/migrator.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { configure } from '../../../src/store/routing/configure.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import type { convergenceRig } from './convergence.js'
import { loadRelease, type Release } from './released.js'
import { schemaVersions, shouldTestAllReleases, type ReleasedCommit } from './releases.js'

const RELEASE_0_12 = '9e933603'
/** The last release whose checksums included comments. Many of those comments have since been reworded. */
const RELEASE_0_13 = '5e1c8b3f'

const commits: readonly ReleasedCommit[] = shouldTestAllReleases ? [RELEASE_0_12, RELEASE_0_13] : [RELEASE_0_13]

/** Tests that an earlier release's CLI accepts this release's schema, and that neither release waits for writers. */
export function testRollback(rig: ReturnType<typeof convergenceRig>, databaseName: string): void {
  const { engine, database, dataApi, context, converge } = rig
  const url = new URL(inject(engine === 'mysql' ? 'mysqlUrl' : 'postgresUrl'))
  url.pathname = databaseName

  /** Any table or routine lock that could block a writer has to wait for this transaction, which outlasts the test. */
  const openWriteTransaction = async (schema: string): Promise<void> => {
    await configure(database, schema, { destinations: ['main'], routes: [{ eventType: '*', to: 'main' }] })

    const transaction = await dataApi.begin()
    onTestFinished(() => transaction.rollback())
    await createOutbox({ schema }).write(transaction, [
      { eventType: 'A', orderingKey: 'k', idempotencyKey: 'i', payload: {} },
    ])
  }

  /** Returns the files that the release's migration applied. */
  const rollBackAndVerify = async (release: Release, schema: string): Promise<readonly string[]> => {
    const env = { ...process.env, OUTBOX_DATABASE_URL: url.href, OUTBOX_SCHEMA: schema, OUTBOX_INSTALLATION: 'test' }
    const runCli = async (...args: string[]): Promise<unknown> => {
      const { stdout } = await promisify(execFile)(process.execPath, [release.cli, ...args, '--json'], { env })
      return JSON.parse(stdout)
    }

    const report = (await runCli('migrate')) as { applied: string[] }
    expect(report).toMatchObject({ schemaVersion })
    expect(await runCli('migrate', '--inbox')).toMatchObject({ applied: [] })

    // Doctor fails without a recent heartbeat.
    await release.createOutboxStore(database, { schema }).recordPass({ id: 'run', kind: 'relay', totals: null })
    expect(await runCli('doctor')).toMatchObject({ ok: true })

    // The rollback leaves nothing for this release to repair.
    expect(await rig.doctor(schema)).toMatchObject({ ok: true })
    await rig.expectNoDrift(schema)
    expect((await converge(schema)).applied).toEqual([])
    return report.applied
  }

  describe.each(commits)('while a write transaction is open, release %s', (commit) => {
    // This holds until a release changes a table, trigger or view that writers use.
    test.each([
      ['the migrator', (schema: string) => converge(schema)],
      [
        'a printed script',
        (schema: string) => rig.runScript(schemaSql({ schema, engine, from: schemaVersions[commit] })),
      ],
    ])('can be upgraded with %s and then redeployed', async (_, upgrade) => {
      const release = await loadRelease(commit)
      const schema = rig.newSchema()
      await release.migrate(database, context(schema))
      await release.migrateInbox(database, context(schema))
      await openWriteTransaction(schema)

      await upgrade(schema)
      expect((await migrateInbox(database, context(schema))).applied).toEqual([])

      expect(await rollBackAndVerify(release, schema)).toEqual([])
    })

    test('can be deployed over a new installation', async () => {
      const release = await loadRelease(commit)
      const schema = await rig.install()
      await migrateInbox(database, context(schema))
      await openWriteTransaction(schema)

      const appliedFiles = await rollBackAndVerify(release, schema)

      // On MySQL, an earlier release adds its own versions of the routines that have changed since.
      const allowedFiles = engine === 'mysql' ? Object.keys(mysqlRoutines).map((name) => `functions/${name}.sql`) : []
      expect(appliedFiles.filter((file) => !allowedFiles.includes(file))).toEqual([])
    })
  })
}
