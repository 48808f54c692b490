// Tests how an adopted table's trigger affects the service's statements and rows.
import { expect, it } from 'vitest'
import { like, startAdoptionRig } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on, isMysql } = rig
const insert = `INSERT INTO box (event_type, k, payload) VALUES ('A', 'k', '{}')`
const uuid = '0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d'

it("an adopted table's row is forwarded and marked transactionally even if the service has no outbox privileges", async () => {
  await rig.createTable()
  await rig.adopt({ map: ['ordering_key=k'], mark: 'sent = true' })
  const service = await rig.service()
  for (const sql of ['BEGIN', insert, 'ROLLBACK']) {
    await service.query(sql)
  }
  await service.query(`INSERT INTO box (event_type, k, payload) VALUES ('B', 'k🔑', $1)`, ['{ "a":1.0, "b": "\\n🔑" }'])
  for (const sql of ['BEGIN', insert, 'DELETE FROM box WHERE id = 3', 'COMMIT']) {
    await service.query(sql)
  }

  expect(await rig.events()).toMatchObject([
    { event_type: 'B', ordering_key: 'k🔑', payload: '{ "a":1.0, "b": "\\n🔑" }', headers: '{"source-id":"2"}' },
    { event_type: 'A', sourceId: '3' },
  ])
  expect(await admin.query('SELECT id FROM box WHERE NOT sent')).toEqual([])
})

it("adopting a table doesn't change an INSERT's generated ID, row count or warnings", async () => {
  await rig.createTable()
  const service = await rig.service()
  const observe = async (): Promise<unknown[]> => {
    await service.query(on('DELETE FROM box', 'TRUNCATE box'))
    if (!isMysql) {
      await admin.query('ALTER SEQUENCE box_id_seq RESTART')
    }
    const observations: unknown[] = []

    for (const sql of [
      insert,
      `${insert}, ('A', 'k', 'not JSON'), ('A', 'other', '[]')`,
      `INSERT INTO box (id, event_type, k, payload) VALUES (50, 'A', 'new', '{}')`,
    ]) {
      const { rowCount, rows, affectedRows, insertId, warningStatus } = (await service.raw(
        sql + on(' RETURNING id', ''),
      )) as never
      observations.push({ rowCount, rows, affectedRows, insertId, warningStatus })
      observations.push(
        await service.query(on('SELECT lastval()', 'SELECT LAST_INSERT_ID(), ROW_COUNT()')).catch(String),
      )
    }
    return observations
  }

  const before = await observe()
  await rig.adopt({ map: ['ordering_key=lower(k)'], mark: 'sent = true' })

  expect(await observe()).toEqual(before)
  expect(await observe()).toEqual(before)
  expect(await rig.events()).toHaveLength(8)
})

it("an adopted table's row isn't forwarded if the INSERT skips it or turns it into an update", async () => {
  await rig.createTable()
  await rig.adopt({ mark: 'sent = true' })
  const service = await rig.service()
  const values = `INTO box (id, event_type, payload) VALUES (1, 'A', '{}')`

  await service.query(`INSERT ${values}`)
  await service.query(
    on(`INSERT ${values}, (2, 'A', '{}') ON CONFLICT DO NOTHING`, `INSERT IGNORE ${values}, (2, 'A', '{}')`),
  )
  await service.query(
    `INSERT ${values} ${on('ON CONFLICT (id) DO UPDATE SET', 'ON DUPLICATE KEY UPDATE')} k = 'changed'`,
  )

  expect(await rig.sourceIds()).toEqual(['1', '2'])
})

it.each(on(['default'], ['DEFAULT', "''"]))(
  "an adopted table's invalid rows are saved in refused_rows without failing the INSERT (sql_mode %s)",
  async (mode) => {
    const validRow = { event_type: 'A', payload: '{}' }
    const longText = 'é'.repeat(128)
    const cases: readonly (readonly [string, string | null])[] = [
      ...[null, '', longText].map((value) => ['event_type', value] as const),
      ...['{', '', '"twice"', '['.repeat(60_000)].map((value) => ['payload', value] as const),
      ...['', longText].flatMap((value) =>
        ['k', 'destination', 'idempotency_key'].map((name) => [name, value] as const),
      ),
      ['aggregate_type', longText],
      ['aggregate_id', 'x'.repeat(20_000)],
      ...['[1]', '{', `{"a":"${'x'.repeat(8180)}"}`].map((value) => ['headers', value] as const),
      ...['1.5', '99999999999', '1\n'].map((value) => ['event_version', value] as const),
      ...['soon', '2030-02-31 00:00:00', '0000-00-00 00:00:00', '2030-01-01T00:00:00+99:00'].map(
        (value) => ['available_at', value] as const,
      ),
      ['created_at', 'infinity'],
    ]
    await rig.createTable([...new Set(cases.map(([name]) => `${name} text`))].join(', '))

    await rig.adopt({ map: ['ordering_key=k', 'idempotency_key=idempotency_key'] })
    const service = await rig.service()
    if (isMysql) {
      await service.query(`SET sql_mode = ${mode}`)
    }
    await service.query('BEGIN')

    for (const [name, value] of cases) {
      const row = { ...validRow, [name]: value }
      const placeholders = Object.keys(row).map((_, index) => `$${index + 1}`)
      await service.query(
        `INSERT INTO box (${Object.keys(row).join()}) VALUES (${placeholders.join()})`,
        Object.values(row),
      )
    }
    await service.query('COMMIT')

    const refusedValues = (await rig.refused()).map((row) => {
      const field = row['reason']?.split(' ')[0] ?? ''
      return [field === 'ordering_key' ? 'k' : field, row[field]]
    })
    expect(refusedValues).toEqual(cases)
    expect(await rig.events()).toEqual([])
  },
)

it("an adopted table's row is saved in refused_rows if a --map expression fails or a column isn't valid UTF-8", async () => {
  await rig.createTable(`event_type ${on('bytea', 'BLOB')}, body text`)
  await rig.adopt({ map: ['payload=CAST(body AS json)'] })
  const service = await rig.service()
  const write = (type: Buffer, body: string) =>
    service.query('INSERT INTO box (event_type, body) VALUES ($1, $2)', [type, body])

  await write(Buffer.from('A'), '{broken')
  await write(Buffer.from([0xff, 0xfe]), '[1]')
  await write(Buffer.from('Ä'), '[2]')

  const [first, second] = await rig.refused()
  expect(first).toMatchObject({ source_id: '1', event_type: 'A', reason: like(/^payload could not be read/) })
  expect(JSON.parse(first?.['source_row'] ?? '')).toMatchObject({ body: '{broken' })
  expect(second).toMatchObject({ payload: '[1]', reason: like(/^event_type could not be read/) })
  expect(await rig.events()).toMatchObject([{ event_type: 'Ä', payload: '[2]' }])
})

it("an adopted table's trigger converts binary payloads to base64, NULL payloads to JSON null and times to UTC", async () => {
  await rig.createTable(
    `event_type text, payload ${on('bytea', 'MEDIUMBLOB')}, headers json, created_at ${on('timestamptz', 'TIMESTAMP(3)')}, available_at text`,
  )
  await rig.adopt()
  const service = await rig.service()
  await service.query(on(`SET timezone = 'Etc/GMT-2'; SET datestyle = 'SQL, DMY'`, `SET time_zone = '+02:00'`))
  const bytes = Buffer.from(Array.from({ length: 256 }, (_, index) => index))

  await service.query(
    `INSERT INTO box VALUES (1, 'A', $1, '{"a": {}}', '2020-03-04 12:00:00.123', '2030-01-01T12:00:00-01:00')`,
    [bytes],
  )
  await service.query(`INSERT INTO box VALUES (2, 'A', NULL, 'null', NULL, '2030-01-01 12:00:00')`)

  expect(await rig.events()).toMatchObject([
    { payload: `{"base64":"${bytes.toString('base64')}"}`, headers: '{"a": {},"source-id":"1"}' },
    { payload: 'null', headers: '{"source-id":"2"}' },
  ])
  const utc = (time: string): string => `'${time}${on('Z', '')}'`
  const times = `(created_at = ${utc('2020-03-04 10:00:00.123')} AND available_at = ${utc('2030-01-01 13:00:00')})
    OR available_at = ${utc('2030-01-01 12:00:00')}`
  expect(await admin.query(`SELECT id FROM outbox.events WHERE ${times}`)).toHaveLength(2)
})

it("an adopted table's row that reuses a UUID is skipped if it's identical and saved in refused_rows otherwise", async () => {
  await admin.query(`CREATE TABLE box (id ${on('uuid', 'BINARY(16)')} PRIMARY KEY, event_type text, payload text)`)
  await rig.adopt()
  const service = await rig.service()
  for (const payload of ['[1]', '[1]', '[2]']) {
    await service.query(`INSERT INTO box VALUES (${on('$1', 'UUID_TO_BIN($1)')}, 'A', $2)`, [uuid, payload])
    await service.query('DELETE FROM box')
  }

  expect(await rig.events()).toMatchObject([{ id: uuid, sourceId: uuid, payload: '[1]' }])
  expect(await rig.refused()).toMatchObject([{ event_id: uuid, payload: '[2]', reason: like(/^event_id /) }])
})

it("an adopted table's reused row ID gets the original event ID only if the table and payload are the same", async () => {
  await rig.createTable()
  await admin.query('CREATE TABLE other_box (id int PRIMARY KEY, event_type text, payload text)')

  await rig.adopt()
  await rig.adopt({ table: 'other_box' })
  const service = await rig.service()
  const write = async (table: string, payload: string): Promise<void> => {
    await service.query(`TRUNCATE ${table}`)
    await service.query(`INSERT INTO ${table} (id, event_type, payload) VALUES (1, 'A', $1)`, [payload])
  }

  await write('box', '[1]')
  const [first] = await rig.events()
  await rig.cleanUp()
  for (const [table, payload] of [
    ['box', '[2]'],
    ['box', '[2]'],
    ['other_box', '[1]'],
    ['box', '[1]'],
  ] as const) {
    await write(table, payload)
  }

  const ids = (await rig.events()).map(({ id }) => id)
  expect(ids.map((id) => id === first?.id)).toEqual([false, false, false, true])
  expect(first?.id).toMatch(/^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/)
})

it("a lock timeout in an adopted table's trigger fails the INSERT instead of saving the row in refused_rows", async () => {
  await rig.createTable()
  await admin.query('CREATE TABLE tenants (name text)')

  await rig.adopt({ map: ['ordering_key=k', 'aggregate_id=(SELECT max(name) FROM tenants)'] })
  const [holder, service] = [await rig.service(), await rig.service()]
  const timeout = on({ code: '55P03' }, { errorNumber: 1205 })
  await service.query(on(`SET lock_timeout = '100ms'`, 'SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1'))
  for (const sql of on(['BEGIN', 'LOCK TABLE tenants'], ['BEGIN', insert])) {
    await holder.query(sql)
  }
  await expect(service.query(insert)).rejects.toMatchObject(timeout)

  await holder.query('ROLLBACK')
  expect([await rig.events(), await rig.refused()]).toEqual([[], []])
})

it('a row is forwarded even if its transaction took its snapshot before outbox adopt ran', async () => {
  await rig.createTable()
  const service = await rig.service()
  await service.query(on('BEGIN ISOLATION LEVEL REPEATABLE READ', 'START TRANSACTION WITH CONSISTENT SNAPSHOT'))
  await service.query('SELECT 1')

  await rig.adopt({ map: ['ordering_key=k'], pending: 'NOT sent' })
  await service.query(insert)
  await service.query('COMMIT')

  expect(await rig.sourceIds()).toEqual(['1'])
})

it('outbox doctor reports schema changes to an adopted table while INSERTs keep succeeding', async () => {
  await rig.createTable('event_type varchar(20), payload text, sent boolean NOT NULL DEFAULT false')
  await rig.adopt({ mark: 'sent = true' })
  const service = await rig.service()
  await service.query(`INSERT INTO box VALUES (1, 'A', '[1]', false)`)
  expect(await rig.adoptionCheck()).toMatchObject({ ok: true })

  await admin.query(on('ALTER TABLE box ALTER event_type TYPE text', 'ALTER TABLE box MODIFY event_type TEXT'))
  await service.query(`INSERT INTO box VALUES (2, 'A', '[2]', false)`)
  expect(await rig.adoptionCheck()).toMatchObject({ ok: false, text: like(/event_type was .*20.* and is now text/) })

  await admin.query('ALTER TABLE box RENAME COLUMN payload TO body')
  await admin.query('ALTER TABLE box DROP COLUMN sent')
  await service.query(`INSERT INTO box VALUES (3, 'A', '[3]')`)
  expect(await rig.adoptionCheck()).toMatchObject({ ok: false, text: like('payload no longer exists') })
  expect(await rig.refused()).toMatchObject([{ source_id: '3', event_type: 'A' }])

  await rig.adopt({ map: ['payload=body'] })
  await service.query(`INSERT INTO box VALUES (4, 'A', '[4]')`)
  expect(await rig.adoptionCheck()).toMatchObject({ ok: true })
  expect(await rig.sourceIds()).toEqual(['1', '2', '4'])

  await admin.query('DROP TABLE box')
  expect(await rig.adoptionCheck()).toMatchObject({ ok: false, text: like('dropped or renamed') })

  await rig.createTable('event_type text, body text')
  expect(await rig.adoptionCheck()).toMatchObject({ ok: false, text: like('has a missing or disabled trigger') })

  await rig.adopt({ map: ['payload=body'] })
  expect(await rig.adoptionCheck()).toMatchObject({ ok: true })
})

it("a row is saved in refused_rows if an adopted table's payload column is dropped between a session's INSERTs", async () => {
  await rig.createTable()
  await rig.adopt()
  await admin.query(insert)
  await admin.query('ALTER TABLE box DROP COLUMN payload')
  await admin.query(`INSERT INTO box (event_type) VALUES ('A')`)

  expect(await rig.refused()).toMatchObject([{ source_id: '2' }])
})

it.skipIf(isMysql)("an adopted table's trigger doesn't allocate a subtransaction ID per row", async () => {
  await rig.createTable()
  await rig.adopt({ map: ['ordering_key=k', 'event_version=1 / (id % 2)'], mark: 'sent = true' })
  const service = await rig.service()
  await service.query(
    `INSERT INTO box (event_type, k, payload) SELECT 'A', n, repeat('[]', 1 + n % 3) FROM generate_series(1, 30) n`,
  )
  const writers =
    'SELECT CAST(xmin AS text) FROM box UNION SELECT CAST(xmin AS text) FROM outbox.events UNION SELECT CAST(xmin AS text) FROM outbox.refused_rows'

  expect(await admin.query(writers)).toHaveLength(1)
  expect(await rig.events()).toHaveLength(5)
})

it.skipIf(isMysql)(
  "a service can't gain privileges through --map expressions or by attaching forward_row to its own table",
  async () => {
    await rig.createTable()
    await admin.script(`GRANT CREATE ON SCHEMA public TO ${rig.user};
    CREATE FUNCTION who() RETURNS text LANGUAGE sql AS 'SELECT current_user'`)

    await rig.adopt({ map: ['aggregate_id=who()'] })
    const service = await rig.service()
    await service.query(insert)

    expect(await rig.events()).toMatchObject([{ aggregate_id: rig.user }])

    await admin.query(`GRANT USAGE ON SCHEMA outbox TO ${rig.user}`)
    await service.query('CREATE TABLE own (n int)')
    const attach = service.query(
      `CREATE TRIGGER t AFTER INSERT ON own FOR EACH ROW EXECUTE FUNCTION outbox.forward_row('public.box')`,
    )
    await expect(attach).rejects.toThrow('permission denied for function')
    await admin.query(`REVOKE USAGE ON SCHEMA outbox FROM ${rig.user}`)
  },
)

it.skipIf(isMysql)('rows are forwarded from partitions created after the table was adopted', async () => {
  await admin.script(`GRANT CREATE ON SCHEMA public TO ${rig.user}`)
  const service = await rig.service()
  await service.script(`CREATE TABLE box (id int, day date, event_type text, payload json, sent boolean, PRIMARY KEY (id, day)) PARTITION BY LIST (day);
    CREATE TABLE box_1 PARTITION OF box FOR VALUES IN ('2030-01-01');
    INSERT INTO box VALUES (1, '2030-01-01', 'A', '{}', false)`)
  await expect(rig.adopt({ mark: 'day = current_date' })).rejects.toThrow('is a partition key')

  await rig.adopt({ pending: 'NOT sent', mark: 'sent = true' })
  await service.script(
    `CREATE TABLE box_2 PARTITION OF box DEFAULT; INSERT INTO box_2 VALUES (2, '2030-01-02', 'A', '{}', false)`,
  )
  expect(await rig.sourceIds()).toEqual(['1', '2'])
  expect(await admin.query('SELECT id FROM box WHERE NOT sent')).toEqual([])
})

it.skipIf(isMysql)(
  'INSERTs into an adopted table succeed in a database copy whose refused_rows sequence was reset',
  async () => {
    await rig.createTable()
    await rig.adopt()
    const service = await rig.service()
    const restart = 'ALTER SEQUENCE outbox.refused_rows_id_seq RESTART'
    const invalidInsert = `INSERT INTO box (event_type, payload) VALUES ('A', '{')`

    await admin.query(restart)
    await service.query(invalidInsert)
    await admin.query(restart)
    await service.query(invalidInsert)

    expect(await rig.refused()).toHaveLength(2)
    await admin.script(`${restart}; REVOKE ALL ON outbox.kept_lastval FROM PUBLIC`)

    expect(await rig.cli(['migrate'])).toMatchObject({ code: 0 })
    await service.query(invalidInsert)
    expect(await service.query('SELECT lastval()')).toEqual([{ lastval: '3' }])
  },
)
