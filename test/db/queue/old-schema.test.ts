import mysql from 'mysql2/promise'
import pg from 'pg'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import * as mysqlDriver from '../../../src/client/drivers/mysql2.js'
import * as pgDriver from '../../../src/client/drivers/pg.js'
import { handleCall } from '../../../src/console/handlers.js'
import { usingDatabase } from '../../../src/db/using-database.js'
import { schemaVersion } from '../../../src/store/shared/check-schema.js'
import { runOnDatabase } from '../../support/commands/fake-terminal.js'
import { failed, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('old_schema')
const { url } = rig

await rig.reset(['a', 'b'], [{ eventType: '*', to: 'a' }])
const [eventId = ''] = await rig.write('Placed', 'jane')
await rig.settle('a', await rig.claim('a'), failed)

const run = (command: string) => runOnDatabase(url, command.replace('<id>', eventId).split(' '))
const setVersion = (version: number) => rig.query(`UPDATE outbox.meta SET schema_version = ${version}`)

function callConsole(name: Parameters<typeof handleCall>[1], request: object) {
  const outbox = { databaseName: 'shop', schema: 'outbox', actor: 'test', mayWrite: true }
  return usingDatabase({ kind: 'direct', url }, (database) => handleCall({ ...outbox, database }, name, request))
}

const consoleCalls = [
  ['events', { filter: {}, order: 'oldest', limit: 10 }],
  ['groups', { filter: {} }],
  ['event', { id: eventId }],
  ['preview', { action: 'discard', filter: {} }],
  ['previewErasure', { selector: { orderingKey: 'jane' } }],
] as const

describe('on a schema that is one version behind', () => {
  const ADVICE = `needs schema version ${schemaVersion}, but "outbox" is at version ${schemaVersion - 1}: run "outbox migrate"`
  const REPORT = `has schema version ${schemaVersion - 1}, but this release needs ${schemaVersion}`

  beforeAll(async () => {
    await setVersion(schemaVersion - 1)
  })

  test.each([
    'list',
    'show <id>',
    'retry --all --dry-run',
    ...['retry', 'redrive', 'send', 'release', 'acknowledge', 'discard'].map((action) => `${action} --all --reason r`),
    'reroute --all --to b --reason r',
    'replay --type Placed --from 1h --reason r',
    'pause --destination a --reason r',
    'resume --destination a --reason r',
    'erase --key jane --dry-run',
    'erase --key jane --reason r',
    'refused',
    'refused discard --all --reason r',
    'adopt --table orders',
    'adopt --table orders --undo',
  ])('outbox %s asks for a migration and changes nothing', async (command) => {
    const { code, err } = await run(command)

    expect(err).toContain(ADVICE)
    expect(code).toBe(4)
    expect(await rig.query('SELECT action FROM outbox.audit')).toEqual([])
  })

  test.each([
    ['status', 4, REPORT],
    ['doctor', 1, REPORT],
    ['doctor --repair --reason r', 1, 'not repaired because the schema needs a migration'],
    ['metrics --once', 0, 'outbox migrate'],
  ])('outbox %s reports the problem and the failed event', async (command, exitCode, problem) => {
    const { code, out, err } = await run(command)

    expect(out + err).toContain(problem)
    expect(out).toMatch(/^failed +problem|failed_events.* 1$/m)
    expect(code).toBe(exitCode)
  })

  test.each(consoleCalls)("the console's %s call asks for a migration", async (name, request) => {
    await expect(callConsole(name, request)).rejects.toThrow(ADVICE)
  })

  test("the console's overview reports the problem", async () => {
    expect(JSON.stringify(await callConsole('now', {}))).toContain(REPORT)
  })
})

describe('on a newer schema', () => {
  beforeAll(async () => {
    await setVersion(schemaVersion + 1)
  })

  test.each([
    ['list', 'Placed'],
    ['show <id>', 'Placed'],
    ['discard --all --dry-run', '1 event'],
    ['pause --destination b --reason r', 'paused'],
  ])('outbox %s works', async (command, text) => {
    const { code, out } = await run(command)

    expect(out).toContain(text)
    expect(code).toBe(0)
  })

  test('the console lists events', async () => {
    expect(await callConsole(...consoleCalls[0])).toMatchObject({ answer: { events: [{ id: eventId }] } })
  })
})

test('eraseEvents tells the user to run outbox migrate if the schema is outdated', async () => {
  // Release 0.3.0 installs this schema version, which has no routine to erase events.
  const schema = 'outbox_of_0_3_0'
  await rig.query(`CREATE SCHEMA ${schema}`)
  onTestFinished(async () => {
    await rig.query(`DROP SCHEMA ${schema}${rig.engine === 'postgres' ? ' CASCADE' : ''}`)
  })
  await rig.query(`CREATE TABLE ${schema}.meta AS SELECT 17 AS schema_version`)

  const pool = rig.engine === 'mysql' ? mysql.createPool(url) : new pg.Pool({ connectionString: url })
  onTestFinished(() => pool.end())
  const options = { orderingKey: 'jane', actor: 'job', reason: 'asked', schema }
  const erasing = pool instanceof pg.Pool ? pgDriver.eraseEvents(pool, options) : mysqlDriver.eraseEvents(pool, options)

  await expect(erasing).rejects.toThrow(/run "outbox migrate" and grant outbox_eraser to the user/)
})
