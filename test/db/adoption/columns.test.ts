// Tables whose columns have unusual names, types or defaults.
import { expect, it, onTestFinished } from 'vitest'
import { startAdoptionRig } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on, isMysql } = rig
const insert = `INSERT INTO box (event_type, payload) VALUES ('A', '{}')`

it('outbox adopt forwards rows whose column names begin with outbox_', async () => {
  const columns = 'outbox_id, outbox_payload, outbox_key, outbox_position, outbox_reason'
  await rig.createTable(`${columns.replaceAll(',', ' text,')} text, sent boolean`)
  const write = (id: number) => admin.query(`INSERT INTO box (${columns}) VALUES ('${id}', '[${id}]', 'k', 'p', 'A')`)
  await write(1)

  await rig.adopt({
    map: ["id=concat('o', outbox_id)", 'payload=trim(outbox_payload)', 'event_type=lower(outbox_reason)'],
    pending: "outbox_key = 'k' AND outbox_position = 'p'",
    mark: 'sent = true',
  })
  await write(2)

  expect(await rig.events()).toMatchObject(
    [1, 2].map((id) => ({ sourceId: `o${id}`, payload: `[${id}]`, event_type: 'a' })),
  )
})

it.each([
  ['bit(1)', "b'0'", "b'1'"],
  ['bit(8)', "b'00110001'", "b'11111111'"],
  [on('real', 'float'), '0.1', '1.2345678'],
])('outbox adopt backfills and marks rows if the primary key includes a %s column', async (type, first, second) => {
  await admin.query(
    `CREATE TABLE box (n int, part ${type}, event_type text, payload text, sent boolean, PRIMARY KEY (n, part))`,
  )
  const write = (n: number) =>
    admin.query(`INSERT INTO box VALUES (${n}, ${first}, 'A', '${n}', false), (${n}, ${second}, 'B', '${n}', false)`)
  await write(1)

  await rig.adopt({ pending: 'NOT sent', mark: 'sent = true' })
  await write(2)

  expect((await rig.events()).map((event) => event.event_type + event.payload)).toEqual(['A1', 'B1', 'A2', 'B2'])
  expect(await admin.query('SELECT n FROM box WHERE NOT sent')).toEqual([])
})

it.runIf(isMysql).each(['direct', 'data-api'] as const)(
  'outbox adopt forwards valid rows if --map and --pending use deprecated MySQL syntax (%s connection)',
  async (through) => {
    await admin.query(`CREATE TABLE box (id varchar(9) PRIMARY KEY, event_type text, payload text, v text, state varchar(9))
    CHARACTER SET utf8mb3`)
    const write = (id: string, version = '1') =>
      admin.query(`INSERT INTO box VALUES ('${id}', 'A', '{}', '${version}', 'new')`)
    await write('a')
    await write('b', 'no number')
    const map = ['event_type=CONVERT(event_type USING utf8)', 'event_version=CAST(v AS SIGNED)']

    await rig.adopt({ map, pending: "BINARY state = 'new' && true", mark: "state = 'sent'" }, { through })
    await write('c')

    expect(await rig.sourceIds()).toEqual(['a', 'c'])
    expect(await rig.refused()).toMatchObject([{ source_id: 'b', event_type: 'A' }])
    expect(await admin.query("SELECT id FROM box WHERE state = 'new'")).toEqual([])
  },
)

it.runIf(isMysql)('outbox adopt --mark sets a column whose default is the zero date', async () => {
  await admin.query("SET sql_mode = ''")
  onTestFinished(async () => {
    await admin.query('SET sql_mode = DEFAULT')
  })
  await rig.createTable("event_type text, payload text, sent_at datetime NOT NULL DEFAULT '0000-00-00 00:00:00'")
  await admin.query(insert)

  await rig.adopt({ pending: 'sent_at = 0', mark: 'sent_at = now()' })
  await admin.query(insert)

  expect(await rig.sourceIds()).toEqual(['1', '2'])
  expect(await admin.query('SELECT id FROM box WHERE sent_at = 0')).toEqual([])
})

it.runIf(isMysql)('outbox adopt validates --mark if sql_require_primary_key is on', async () => {
  await admin.query('SET GLOBAL sql_require_primary_key = ON')
  onTestFinished(async () => {
    await admin.query('SET GLOBAL sql_require_primary_key = DEFAULT')
  })
  await rig.createTable()
  const adopt = (mark: string) => rig.cli(['adopt', '--table', 'box', '--map', 'event_type=lower(k)', '--mark', mark])

  expect((await adopt('sent = NULL')).err).toContain("Column 'sent' cannot be null")
  expect(await adopt('sent = true')).toMatchObject({ code: 0 })
})

it('the documented outbox adopt --map expressions convert a binary UUID to text and an empty payload to null', async () => {
  const uuid = '0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c00'
  const bytes = Buffer.from(uuid.replaceAll('-', ''), 'hex')
  await admin.query(
    `CREATE TABLE box (id ${on('bytea', 'BINARY(255)')}, aggregate_id ${on('bytea', 'BINARY(16)')}, payload text)`,
  )
  const asUuid = on(
    ["aggregate_id=CAST(encode(aggregate_id, 'hex') AS uuid)"],
    ['aggregate_id=BIN_TO_UUID(aggregate_id)', 'id=LEFT(id, 16)'],
  )

  await rig.adopt({ map: ["event_type='A'", "payload=NULLIF(payload, '')", ...asUuid] })
  await admin.query("INSERT INTO box VALUES ($1, $2, '')", [bytes, bytes])

  expect(await rig.events()).toMatchObject([{ id: uuid, aggregate_id: uuid, payload: 'null' }])
})

it.skipIf(isMysql)(
  'outbox adopt suggests a working --map expression if the payload is a virtual generated column',
  async ({ skip }) => {
    const [server] = await admin.query("SELECT current_setting('server_version_num') AS version")
    skip(Number(server?.['version']) < 180_000)
    await rig.createTable("event_type text, body jsonb, payload text GENERATED ALWAYS AS (body ->> 'data') VIRTUAL")
    const { code, err } = await rig.cli(['adopt', '--table', 'box'])
    expect(code).toBe(2)

    await rig.adopt({ map: [`payload=${/instead: (.+)/.exec(err)?.[1]}`] })
    await admin.query(`INSERT INTO box (event_type, body) VALUES ('A', '{"data":[1]}')`)
    expect(await rig.events()).toMatchObject([{ payload: '[1]' }])
  },
)

it.skipIf(isMysql)(
  "an adopted table's payload is forwarded as base64 if its column type is a nested bytea domain",
  async () => {
    await admin.script('CREATE DOMAIN bytes AS bytea; CREATE DOMAIN avro AS bytes')
    await rig.createTable('event_type text, payload avro')

    await rig.adopt()
    await admin.query(insert)

    expect(await rig.events()).toMatchObject([{ payload: '{"base64":"e30="}' }])
  },
)

it.skipIf(isMysql)(
  'outbox adopt --map and --mark preserve float precision and backslashes regardless of session settings',
  async () => {
    await admin.query(`ALTER DATABASE ${rig.databaseName} SET extra_float_digits = 0`)
    onTestFinished(async () => {
      await admin.query(`ALTER DATABASE ${rig.databaseName} RESET extra_float_digits`)
    })

    await admin.query('CREATE TABLE box (id real PRIMARY KEY, event_type text, note text)')
    await admin.query(`INSERT INTO box VALUES (123456.79, 'A')`)

    const map = String.raw`payload=json_build_array(id, length('\t'))`
    await rig.cli(['adopt', '--table', 'box', '--pending', 'true', '--map', map, '--mark', String.raw`note = '\t'`])
    const service = await rig.service()

    // PostgreSQL 19 no longer lets this setting be off.
    await service.query(`SELECT set_config('standard_conforming_strings', 'off', false)
    WHERE current_setting('server_version_num')::integer < 190000`)
    await service.query(`INSERT INTO box VALUES (223456.78, 'A')`)

    expect((await rig.events()).map(({ payload }) => payload)).toEqual(['[123456.79, 2]', '[223456.78, 2]'])
    expect(await admin.query('SELECT DISTINCT note FROM box')).toEqual([{ note: String.raw`\t` }])
  },
)
