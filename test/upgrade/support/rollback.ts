import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/data-api.js'
import { migrateInbox } from '../../../src/store/migrate/migrator.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { configure } from '../../../src/store/routing/configure.js'
import { allFiles, readSchemaDefinition } from '../../../src/store/schema-files.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import type { ConvergenceRig } from './convergence-rig.js'
import { loadRelease, type Release } from './released.js'
import { latestRelease, schemaVersions } from './releases.js'

/** Tests that the previous release's CLI accepts this release's schema, without waiting for writers. */
export function testRollback(rig: ConvergenceRig): void {
  const { engine, database, dataApi, context, converge } = rig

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
    const env = { ...process.env, OUTBOX_DATABASE_URL: rig.url, OUTBOX_SCHEMA: schema, OUTBOX_INSTALLATION: 'test' }
    const runJson = async (...args: string[]): Promise<unknown> => {
      const { stdout } = await promisify(execFile)(process.execPath, [release.cli, ...args, '--json'], { env })
      return JSON.parse(stdout)
    }

    const report = (await runJson('migrate')) as { applied: string[] }
    expect(report).toMatchObject({ schemaVersion })
    expect(await runJson('migrate', '--inbox')).toMatchObject({ applied: [] })

    // Doctor fails without a recent heartbeat.
    await release.createOutboxStore(database, { schema }).recordPass({ id: 'run', kind: 'relay', totals: null })
    expect(await runJson('doctor')).toMatchObject({ ok: true })

    // The rollback leaves nothing for this release to repair.
    expect(await rig.doctor(schema)).toMatchObject({ ok: true })
    await rig.expectNoDrift(schema)
    expect((await converge(schema)).applied).toEqual([])
    return report.applied
  }

  describe('while a write transaction is open, the previous release', () => {
    test.each([
      ['the migrator', (schema: string) => converge(schema)],
      [
        'a printed script',
        (schema: string) => rig.runScript(schemaSql({ schema, engine, from: schemaVersions[latestRelease] })),
      ],
    ])('can be redeployed after an upgrade with %s', async (_, upgrade) => {
      const release = await loadRelease(latestRelease)
      const schema = rig.newSchema()
      await release.migrate(database, context(schema))
      await release.migrateInbox(database, context(schema))
      await upgrade(schema)
      expect((await migrateInbox(database, context(schema))).applied).toEqual([])
      await openWriteTransaction(schema)

      expect(await rollBackAndVerify(release, schema)).toEqual([])
    })

    test('can be deployed over a new installation', async () => {
      const release = await loadRelease(latestRelease)
      const schema = await rig.install()
      await migrateInbox(database, context(schema))
      await openWriteTransaction(schema)

      const appliedFiles = await rollBackAndVerify(release, schema)

      // On MySQL, the previous release adds its own versions of the routines that have since been changed or deleted.
      const currentFiles = allFiles(readSchemaDefinition(engine)).map(({ name }) => name)
      const routineFiles = Object.keys(mysqlRoutines).map((name) => `functions/${name}.sql`)
      const isAllowed = (file: string): boolean =>
        engine === 'mysql' && (routineFiles.includes(file) || !currentFiles.includes(file))
      expect(appliedFiles.filter((file) => !isAllowed(file))).toEqual([])
    })
  })
}
