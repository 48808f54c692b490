// Tests what a plain INSERT accepts, and that it leaves the service's session unchanged.
import { randomUUID } from 'node:crypto'
import { describe, expect, onTestFinished, test } from 'vitest'
import { readSchemaDefinition } from '../../src/store/schema-files.js'
import { connect } from '../support/database/adoption-rig.js'
import { startDriftRig } from '../support/database/drift-rig.js'
import { isMysql } from '../support/database/engine.js'

const rig = await startDriftRig()
const { admin } = rig
const schema = isMysql ? await rig.install() : await installAsSeparateOwner()
const writeEvent = `INSERT INTO ${schema}.events (event_type, ordering_key, payload) VALUES ('A', 'k', '{}')`

/** Installs the outbox as a user that can't read the service's sequences. */
async function installAsSeparateOwner(): Promise<string> {
  const owner = `owner_${randomUUID().slice(0, 8)}`
  await admin.query(`CREATE ROLE ${owner} LOGIN CREATEROLE PASSWORD 'any'`)
  await admin.query(`GRANT CREATE ON DATABASE ${rig.api.database} TO ${owner}`)
  expect(await rig.cli('outbox', ['migrate'], owner)).toMatchObject({ code: 0 })
  return 'outbox'
}

async function openSession(user: string) {
  const session = await connect(rig.url(user))
  onTestFinished(() => session.end())
  return session
}

/** Opens a service's session, and creates a table whose first generated ID is 500. */
async function startService() {
  const user = await rig.createUser('outbox_writer')
  const table = `orders_${randomUUID().slice(0, 8)}`
  await admin.script(
    isMysql
      ? `CREATE TABLE ${table} (id BIGINT AUTO_INCREMENT PRIMARY KEY, note TEXT) AUTO_INCREMENT = 500`
      : `CREATE TABLE ${table} (id bigint GENERATED ALWAYS AS IDENTITY (START 500), note text)`,
  )
  await admin.query(`GRANT ALL ON ${isMysql ? table : `${table}, ${table}_id_seq`} TO ${user}`)

  const service = await openSession(user)
  const readLastId = async (): Promise<number> => {
    const [row] = await service.query<{ id: string }>(`SELECT ${isMysql ? 'LAST_INSERT_ID()' : 'lastval()'} AS id`)
    return Number(row?.id)
  }
  return { user, table, service, readLastId, insertOrder: `INSERT INTO ${table} (note) VALUES ('a')` }
}

describe('the last generated ID', () => {
  test.each([
    ['an event', [writeEvent]],
    ['two statements in a transaction', ['BEGIN', writeEvent, writeEvent, 'COMMIT']],
    ['an event that is rolled back', ['BEGIN', writeEvent, 'ROLLBACK']],
    ['no rows', [`INSERT INTO ${schema}.events (event_type, payload) SELECT 'A', '{}' FROM (SELECT 1) t WHERE 1 = 0`]],
  ])('is unchanged after writing %s', async (_, statements) => {
    const { service, insertOrder, readLastId } = await startService()

    for (const sql of [insertOrder, ...statements]) {
      await service.query(sql)
    }

    expect(await readLastId()).toBe(500)
  })

  test("is the new row's ID if the row's trigger writes an event", async () => {
    const { service, table, insertOrder, readLastId } = await startService()
    await admin.query(
      isMysql
        ? `CREATE TRIGGER ${table} AFTER INSERT ON ${table} FOR EACH ROW ${writeEvent}`
        : `CREATE FUNCTION ${table}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${writeEvent}; RETURN NULL; END $$;
           CREATE TRIGGER announce AFTER INSERT ON ${table} FOR EACH ROW EXECUTE FUNCTION ${table}()`,
    )

    await service.query(insertOrder)

    expect(await readLastId()).toBe(500)
  })

  test("is not affected by another session's write", async () => {
    const first = await startService()
    const second = await startService()

    for (const sql of [first.insertOrder, writeEvent]) {
      await first.service.query(sql)
    }
    for (const sql of [second.insertOrder, second.insertOrder, writeEvent]) {
      await second.service.query(sql)
    }

    expect(await first.readLastId()).toBe(500)
    expect(await second.readLastId()).toBe(501)
  })
})

describe.runIf(!isMysql)('lastval()', () => {
  test('returns an ID that the same statement generated', async () => {
    const { service, insertOrder, readLastId } = await startService()

    await service.query(`WITH created AS (${insertOrder}) ${writeEvent}`)

    expect(await readLastId()).toBe(500)
  })

  test.each(['-9223372036854775808', '0', '9223372036854775807'])('keeps the value %s', async (value) => {
    const { service, table, insertOrder } = await startService()
    await admin.query(`ALTER TABLE ${table} ALTER id SET MINVALUE -9223372036854775808 RESTART ${value}`)

    await service.query(`${insertOrder}; ${writeEvent}`)

    expect(await service.query('SELECT lastval()')).toEqual([{ lastval: value }])
  })

  test('still fails after a write if the session has not generated an ID', async () => {
    const { service, readLastId } = await startService()

    await service.query(`${writeEvent}; ${writeEvent}`)

    await expect(readLastId()).rejects.toThrow('permission denied')
  })

  test("still fails after a write if the service can't read its sequence", async () => {
    const { service, user, table, insertOrder, readLastId } = await startService()
    await admin.query(`REVOKE ALL ON ${table}_id_seq FROM ${user}`)

    await service.query(`${insertOrder}; ${writeEvent}`)

    await expect(readLastId()).rejects.toThrow('permission denied')
  })

  test("doesn't make a write wait for a lock on the sequence of an earlier transaction", async () => {
    const { service, user, table, insertOrder } = await startService()
    await admin.query(`ALTER TABLE ${table} OWNER TO ${user}`)
    const migration = await openSession(user)
    await service.query(insertOrder)
    await migration.query(`BEGIN; DROP TABLE ${table}`)

    await service.query(`SET statement_timeout = '20s'`)

    expect(await service.query(`${writeEvent} RETURNING id`)).toHaveLength(1)
  })

  test("doesn't fail a write if the service can't call set_config()", async () => {
    const { service, insertOrder } = await startService()
    await admin.query('REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC')
    onTestFinished(async () => {
      await admin.query('GRANT EXECUTE ON FUNCTION set_config TO PUBLIC')
    })

    await service.query(insertOrder)

    const sql = `INSERT INTO ${schema}.events (event_type, payload) VALUES ('A', '{}') RETURNING id`
    expect(await service.query(sql)).toHaveLength(1)
  })

  test("isn't left in a setting, where the caller of a SECURITY DEFINER function could read it", async () => {
    const { service, insertOrder } = await startService()

    await service.query(`BEGIN; ${insertOrder}; ${writeEvent}`)

    expect(await service.query(`SELECT current_setting('outbox.lastval') AS value`)).toEqual([{ value: '' }])
  })

  test("is hidden from users that can't write events", async () => {
    const { service, insertOrder } = await startService()
    const operator = await openSession(await rig.createUser('outbox_operator'))

    await service.query(`${insertOrder}; ${writeEvent}`)

    const sql = `SELECT last_value FROM pg_sequences WHERE sequencename = 'writer_lastval'`
    expect(await admin.query(sql)).toEqual([{ last_value: '500' }])
    expect(await operator.query(sql)).toEqual([{ last_value: null }])
  })
})

test("a write keeps the session's role, settings and variables", async () => {
  const { service } = await startService()
  // MySQL can't list user variables without the Performance Schema, so check each one that a routine or trigger names.
  const sources = readSchemaDefinition('mysql').functions.map(({ text }) => text)
  const variables = [...new Set(['@kept', ...(sources.join().match(/(?<!@)@\w+/g) ?? [])])]
  const setUp = isMysql
    ? [
        ...variables.map((name) => `SET ${name} = 'mine'`),
        `SET sql_mode = 'ANSI', time_zone = '+02:00', innodb_lock_wait_timeout = 7`,
      ]
    : ['SET ROLE outbox_writer', 'SET search_path = public', `SET LOCAL lock_timeout = '7s'`]
  const queries = isMysql
    ? [
        'SELECT CURRENT_USER(), CURRENT_ROLE(), DATABASE()',
        `SHOW SESSION VARIABLES WHERE variable_name NOT IN ('timestamp', 'statement_id')`,
        `SELECT ${variables.join()}`,
      ]
    : ['SELECT current_user', 'SELECT name, setting FROM pg_settings ORDER BY name']
  const readSession = () => Promise.all(queries.map((sql) => service.query(sql)))
  if (!isMysql) {
    // Loading the language adds its settings to the list.
    await service.query('DO $$ BEGIN END $$')
  }

  for (const sql of ['BEGIN', ...setUp]) {
    await service.query(sql)
  }
  const before = await readSession()
  await service.query(writeEvent)

  expect(await readSession()).toEqual(before)
})

describe('the headers of an event', () => {
  /** Writes an event as a service, and returns the stored headers. */
  async function writeHeaders(headers: string, key = randomUUID()): Promise<unknown> {
    const service = await openSession(await rig.createUser('outbox_writer'))
    await service.query(
      `INSERT INTO ${schema}.events (event_type, idempotency_key, headers, payload) VALUES ('A', $1, $2, '{}')`,
      [key, headers],
    )

    const [row] = await admin.query(`SELECT headers FROM ${schema}.events WHERE idempotency_key = $1`, [key])
    return row?.['headers']
  }

  test.each(['[]', '[ ]', 'null', '\t[\n]\r\n', ' null\n'])('are stored as NULL if they are %j', async (headers) => {
    expect(await writeHeaders(headers)).toBeNull()
  })

  test.each(['{}', ' {"a": "b"}', '\n{"a": "\\u0000"}'])('are stored unchanged if they are %j', async (headers) => {
    expect(await writeHeaders(headers)).toBe(headers)
  })

  test.each(['["a"]', '[[]]', '[null]', '"null"', '"[]"', '5', 'false', 'NULL', 'nu ll', '[', ''])(
    'are rejected if they are %j',
    async (headers) => {
      await expect(writeHeaders(headers)).rejects.toThrow(/headers_json_object|Invalid JSON|type json/)
    },
  )

  test.runIf(!isMysql)('can be made optional again using the statement that doctor prints', async () => {
    const altered = await rig.install()
    await admin.query(`ALTER TABLE ${altered}.events ALTER headers SET NOT NULL`)
    const { out } = await rig.cli(altered, ['doctor'])

    await admin.query(/ALTER TABLE .*/.exec(out)?.[0] ?? '')

    const sql = `INSERT INTO ${altered}.events (event_type, payload) VALUES ('A', '{}') RETURNING headers`
    expect(await admin.query(sql)).toEqual([{ headers: null }])
  })

  test.runIf(isMysql)("don't prevent its idempotency key from being locked if they are empty", async () => {
    const key = randomUUID()

    await writeHeaders('[]', key)

    const locks = await admin.query(`SELECT 1 FROM ${schema}.writer_locks WHERE lock_key = $1 AND is_lock`, [key])
    expect(locks).toHaveLength(1)
  })
})
