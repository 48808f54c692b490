// The printed scripts run on a migration tool's connection, often after being pasted into a JavaScript file.
import { randomUUID } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { runInNewContext } from 'node:vm'
import { drizzle } from 'drizzle-orm/aws-data-api/pg'
import { migrate as migrateWithDrizzle } from 'drizzle-orm/aws-data-api/pg/migrator'
import { describe, expect, it, onTestFinished } from 'vitest'
import { createRdsDataClient } from '../../src/db/data-api/client.js'
import { inboxSql, schemaSql } from '../../src/store/migrate/schema-sql.js'
import { createTmpdir } from '../support/commands/leftovers.js'
import { connect, startAdoptionRig, type Client } from '../support/database/adoption-rig.js'
import { engine, isMysql } from '../support/database/engine.js'
import { getExample } from '../support/manual/code-blocks.js'

const rig = await startAdoptionRig()
const { admin, on } = rig

function nameSchema(): string {
  const schema = `printed_${randomUUID().slice(0, 8)}`
  onTestFinished(async () => {
    await admin.query(`DROP SCHEMA IF EXISTS ${schema} ${on('CASCADE', '')}`)
  })
  return schema
}

/** Opens a connection with settings that differ from both the server's defaults and the scripts' settings. */
async function connectAsTool(): Promise<Client> {
  const tool = await connect(rig.url())
  onTestFinished(() => tool.end())
  await tool.script(
    on(
      `SET search_path = "$user", public, pg_catalog; SET lock_timeout = '30s'; SET statement_timeout = '3min'`,
      `SET NAMES latin1 COLLATE latin1_german1_ci, character_set_results = NULL, sql_mode = 'STRICT_ALL_TABLES',
         lock_wait_timeout = 30, innodb_lock_wait_timeout = 31, wait_timeout = 600, default_storage_engine = MyISAM`,
    ),
  )
  return tool
}

const readSession = (tool: Client) =>
  tool.query(
    on(
      `SELECT name, setting FROM pg_settings WHERE name NOT LIKE 'plpgsql.%'
       UNION ALL SELECT 'role', current_user ORDER BY name`,
      `SHOW SESSION VARIABLES WHERE variable_name NOT IN ('timestamp', 'statement_id', 'warning_count', 'identity',
         'last_insert_id')`,
    ),
  )

async function printAdoption(...flags: string[]): Promise<string> {
  const { out, err } = await rig.cli(['adopt', '--table', 'box', '--mark', 'sent = true', ...flags, '--print'])
  expect(err).toBe('')
  return out
}

describe("the connection's settings", () => {
  it.each([
    ['the inbox', (schema: string) => inboxSql({ schema, engine })],
    ['the outbox', (schema: string) => schemaSql({ schema, engine })],
    ['an upgrade', () => schemaSql({ schema: 'outbox', engine, from: 29 })],
    ['an adoption', () => printAdoption()],
  ])('are unchanged after the script for %s', async (_, print) => {
    await rig.createTable()
    const tool = await connectAsTool()
    const before = await readSession(tool)

    await tool.script(await print(nameSchema()))

    expect(await readSession(tool)).toEqual(before)
  })
})

describe.skipIf(isMysql)('the inbox script on PostgreSQL', () => {
  const listTables = async (schema: string): Promise<string[]> => {
    const tables = await admin.query<{ tablename: string }>(
      'SELECT tablename FROM pg_tables WHERE schemaname = $1 ORDER BY 1',
      [schema],
    )
    return tables.map(({ tablename }) => tablename)
  }

  it.each([
    ['COMMIT', ['earlier', 'inbox', 'inbox_events']],
    ['ROLLBACK', []],
  ])("joins the tool's transaction until its %s", async (ending, tables) => {
    const schema = nameSchema()
    const tool = await connectAsTool()
    await tool.script(`BEGIN; CREATE SCHEMA ${schema}; CREATE TABLE ${schema}.earlier (id integer)`)

    await tool.script(inboxSql({ schema }))
    await tool.script(inboxSql({ schema, from: 2 }))
    expect(await listTables(schema)).toEqual([])

    await tool.script(ending)
    expect(await listTables(schema)).toEqual(tables)
  })

  it("keeps the role and settings that the tool's transaction has set", async () => {
    const schema = nameSchema()
    const tool = await connectAsTool()
    await tool.script(`BEGIN; GRANT CREATE ON DATABASE ${rig.databaseName} TO ${rig.user};
      SET LOCAL ROLE ${rig.user}; SET LOCAL search_path = ''; SET LOCAL lock_timeout = '7s'`)
    const before = await readSession(tool)

    await tool.script(inboxSql({ schema }))

    expect(await readSession(tool)).toEqual(before)
    await tool.script('ROLLBACK')
  })

  it('leaves nothing behind if it fails outside a transaction', async () => {
    const schema = nameSchema()
    await admin.script(`CREATE SCHEMA ${schema}; CREATE TABLE ${schema}.inbox_events (id integer)`)

    await expect(admin.script(inboxSql({ schema }))).rejects.toThrow('column "consumer" does not exist')

    expect(await listTables(schema)).toEqual(['inbox_events'])
  })

  it("stops waiting for a consumer's open transaction", async () => {
    const schema = nameSchema()
    await admin.script(inboxSql({ schema }))
    const consumer = await connectAsTool()
    await consumer.script(`BEGIN; INSERT INTO ${schema}.inbox_events (consumer, event_id) VALUES ('stock', 'a')`)

    await expect(admin.script(inboxSql({ schema }))).rejects.toThrow('lock timeout')

    await consumer.script('ROLLBACK')
  })
})

describe.skipIf(isMysql)('a PostgreSQL script in a template literal', () => {
  const paste = (script: string): string => runInNewContext(`\`${script}\``) as string

  it.each([
    ['the inbox', () => inboxSql({ schema: 'outbox' })],
    ['an upgrade of the inbox', () => inboxSql({ schema: 'outbox', from: 1 })],
    ['the outbox', () => schemaSql({ schema: 'outbox' })],
    ['an upgrade of the outbox', () => schemaSql({ schema: 'outbox', from: 3 })],
  ])('is unchanged for %s', (_, print) => {
    const script = print()

    expect(script).not.toMatch(/[\\`?]/)
    expect(paste(script)).toBe(script)
  })

  it("preserves the special characters in an adoption's expressions", async () => {
    await rig.createTable()
    const script = await printAdoption('--map', "ordering_key=regexp_replace(k, '^\\d?', '`')")

    await admin.script(paste(script))
    await admin.query(`INSERT INTO box (event_type, payload, k) VALUES ('A', '{}', '1d')`)

    expect(await rig.events()).toMatchObject([{ ordering_key: '`d' }])
  })
})

it.skipIf(isMysql)("Drizzle's migrate() installs the outbox and the inbox through the Data API", async () => {
  const schema = nameSchema()
  const folder = await createTmpdir()
  onTestFinished(() => folder.remove())

  // Add a breakpoint after each semicolon that's outside comments and quotes. The inbox needs none.
  const outbox = schemaSql({ schema }).replaceAll(/--.*|(\$\w*\$)[^]*?\1|'[^']*'|;(?!\s*$)/g, (token) =>
    token === ';' ? ';--> statement-breakpoint' : token,
  )
  const entries = ['inbox', 'outbox'].map((tag, index) => ({ tag, when: index + 1, breakpoints: true }))
  mkdirSync(path.join(folder.directory, 'meta'))
  writeFileSync(path.join(folder.directory, 'meta/_journal.json'), JSON.stringify({ entries }))
  writeFileSync(path.join(folder.directory, 'inbox.sql'), inboxSql({ schema }))
  writeFileSync(path.join(folder.directory, 'outbox.sql'), outbox)

  const { resourceArn, secretArn, database, clientConfig } = rig.api
  const db = drizzle(createRdsDataClient(clientConfig), { resourceArn, secretArn, database })
  await migrateWithDrizzle(db, { migrationsFolder: folder.directory })

  expect(await admin.query('SELECT FROM drizzle.__drizzle_migrations')).toHaveLength(2)
  expect(await admin.query(`SELECT FROM ${schema}.inbox_events`)).toEqual([])
  expect(JSON.parse((await rig.cli(['migrate', '--schema', schema, '--json'])).out)).toMatchObject({ applied: [] })
})

describe.runIf(isMysql)("the manual's code for a MySQL script without DELIMITER", () => {
  const example = getExample(readFileSync('docs/operate/schema.md', 'utf8'), 'mysql script')

  async function apply(script: string): Promise<void> {
    const tool = await connectAsTool()
    const globals = { readFileSync: () => script, connection: { query: tool.raw } }
    await runInNewContext(`(async () => {\n${example}\n})()`, globals)
  }

  it('installs the inbox', async () => {
    const schema = nameSchema()

    await apply(inboxSql({ schema, engine }))

    expect(await admin.query(`SELECT consumer FROM ${schema}.inbox_events`)).toEqual([])
  })

  it('installs an outbox that needs no further migration', async () => {
    const schema = nameSchema()

    await apply(schemaSql({ schema, engine }))

    expect(JSON.parse((await rig.cli(['migrate', '--schema', schema, '--json'])).out)).toMatchObject({ applied: [] })
  })

  it('adopts a table', async () => {
    await rig.createTable()

    await apply(await printAdoption())
    await admin.query(`INSERT INTO box (event_type, payload) VALUES ('A', '{}')`)

    expect(await rig.sourceIds()).toEqual(['1'])
  })
})
