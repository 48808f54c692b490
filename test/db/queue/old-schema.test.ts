import mysql from 'mysql2/promise'
import pg from 'pg'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../../src/cli/main.js'
import * as mysqlDriver from '../../../src/client/drivers/mysql2.js'
import * as pgDriver from '../../../src/client/drivers/pg.js'
import { handleCall } from '../../../src/console/handlers.js'
import { usingDatabase } from '../../../src/db/open-database.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { readQueueHealth } from '../../../src/store/monitor/doctor.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { fakeTerminal } from '../../support/commands/fake-terminal.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('old_schema')
const { url } = rig

// Release 0.3.0 installs this schema version, which has none of the routines and tables that these commands use.
const SCHEMA = 'outbox_of_0_3_0'
await rig.query(`CREATE SCHEMA ${SCHEMA}`)
afterAll(() => rig.query(`DROP SCHEMA ${SCHEMA}${rig.engine === 'postgres' ? ' CASCADE' : ''}`))
await rig.query(
  `CREATE TABLE ${SCHEMA}.meta AS SELECT 17 AS schema_version, '0.1.0' AS min_relay_version, 'shop' AS installation`,
)

const ADVICE = `needs schema version ${schemaVersion}, but "${SCHEMA}" is at version 17: run "outbox migrate"`

test.each(['erase --key jane --dry-run', 'erase --key jane --reason asked', 'refused', 'adopt --table orders --undo'])(
  'outbox %s tells the user to run outbox migrate if the schema is outdated',
  async (command) => {
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })

    expect(await runCli([...command.split(' '), '--schema', SCHEMA, '--timeout', '2'], terminal)).toBe(4)
    expect(terminal.errText()).toContain(ADVICE)
  },
)

test.runIf(rig.engine === 'mysql')(
  'outbox retry --dry-run tells the user to run outbox migrate if the schema is outdated',
  async () => {
    const terminal = fakeTerminal({ environment: { OUTBOX_DATABASE_URL: url } })

    expect(await runCli(['retry', '--all', '--dry-run', '--schema', SCHEMA], terminal)).toBe(4)
    expect(terminal.errText()).toContain(ADVICE)
  },
)

test("the console's erasure preview tells the user to run outbox migrate if the schema is outdated", async () => {
  const outbox = { databaseName: 'shop', schema: SCHEMA, actor: 'test', mayWrite: true }
  const request = { selector: { orderingKey: 'jane' } }
  const previewing = usingDatabase({ kind: 'direct', url }, (database) =>
    handleCall({ ...outbox, database }, 'previewErasure', request),
  )

  await expect(previewing).rejects.toThrow(ADVICE)
})

test('eraseEvents tells the user to run outbox migrate if the schema is outdated', async () => {
  const pool = rig.engine === 'mysql' ? mysql.createPool(url) : new pg.Pool({ connectionString: url })
  onTestFinished(() => pool.end())
  const options = { orderingKey: 'jane', actor: 'job', reason: 'asked', schema: SCHEMA }
  const erasing = pool instanceof pg.Pool ? pgDriver.eraseEvents(pool, options) : mysqlDriver.eraseEvents(pool, options)

  await expect(erasing).rejects.toThrow(/run "outbox migrate" and grant outbox_eraser to the user/)
})

test('readDeliveryState and readQueueHealth still work on schema version 23', async () => {
  await rig.reset(['a'], [{ eventType: '*', to: 'a' }])
  await rig.query(`UPDATE outbox.meta SET schema_version = 23, profile = 'on-demand', tick_seconds = 86400`)
  await usingDatabase({ kind: 'direct', url }, async (database) => {
    expect((await readDeliveryState(database, 'outbox')).schedule).toEqual({
      profile: 'on-demand',
      tickSeconds: 86_400,
    })
    expect(await readQueueHealth(database, 'outbox')).toMatchObject({ triggerOn: true })
  })
})
