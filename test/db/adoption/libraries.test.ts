// Tests tables created by other libraries or restored from a dump.
import { expect, it } from 'vitest'
import { like, startAdoptionRig } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on, isMysql } = rig
const adopt = (...args: string[]) => rig.cli(['adopt', '--table', 'box', ...args])
const insert = `INSERT INTO box (event_type, payload) VALUES ('A', '{}')`

it.skipIf(isMysql)(
  "outbox adopt suggests a --map expression that sends a Hibernate large object's content instead of its OID",
  async () => {
    await rig.createTable('event_type text, payload oid')
    const { code, err } = await adopt()
    expect({ code, err }).toEqual({ code: 2, err: like('large object') })

    await rig.adopt({ map: [/--map "(.*?)" for text/.exec(err)?.[1] ?? ''] })
    await (await rig.service()).query(`INSERT INTO box (event_type, payload) VALUES ('A', lo_from_bytea(0, '{"a":1}'))`)
    expect(await rig.events()).toMatchObject([{ payload: '{"a":1}' }])
  },
)

it("an adopted table's headers column is treated as empty if it contains [], PHP's empty array", async () => {
  await rig.createTable('event_type text, payload json, headers json')
  const write = (headers: string) =>
    admin.query(`INSERT INTO box (event_type, payload, headers) VALUES ('A', '[]', '${headers}')`)
  await write('[]')

  await rig.adopt({ pending: 'true' })
  await write('[]')
  await write('[1]')

  expect(await rig.events()).toMatchObject([1, 2].map((id) => ({ headers: `{"source-id":"${id}"}`, payload: '[]' })))
  expect(await rig.refused()).toMatchObject([{ source_id: '3' }])
})

it("outbox adopt suggests --map options for the ID, headers and event type of the Watermill library's table", async () => {
  await admin.query('CREATE TABLE box (position int PRIMARY KEY, uuid varchar(36), payload json, metadata json)')
  expect((await adopt()).err).toContain(`A constant needs SQL quotes: --map "event_type='Name'"`)
  expect((await adopt('--map', "event_type='Name'", '--dry-run')).out).toContain('--map id=uuid --map headers=metadata')
})

it('outbox adopt installs nothing if --mark fails for one of the pending rows', async () => {
  await rig.createTable(
    `event_type text, payload text, k varchar(9), sent boolean DEFAULT false, CHECK (NOT sent OR k <> 'bad')`,
  )
  await admin.query(`INSERT INTO box (event_type, payload, k) VALUES ('A', '{}', 'good'), ('A', '{}', 'bad')`)

  expect(await adopt('--pending', 'NOT sent', '--mark', 'sent = true')).toMatchObject({
    code: 2,
    err: like('--mark fails'),
  })
  expect(await admin.query('SELECT source FROM outbox.adoptions')).toEqual([])
  expect(await adopt('--pending', "NOT sent AND k = 'good'", '--mark', 'sent = true')).toMatchObject({ code: 0 })
  expect(await rig.sourceIds()).toEqual(['1'])
})

it.runIf(isMysql)('outbox doctor reports a trigger whose definer was dropped until adopt is rerun', async () => {
  await rig.createTable()
  const definer = `${rig.user}_admin`
  await admin.query(`CREATE USER ${definer} IDENTIFIED BY 'any'`)
  await admin.query(`GRANT ALL ON *.* TO ${definer}`)
  await rig.cli(['adopt', '--table', 'box', '--mark', 'sent = true'], definer)
  await admin.query(`DROP USER ${definer}`)

  await expect(admin.query(insert)).rejects.toThrow('definer')
  expect(await rig.adoptionCheck()).toMatchObject({ ok: false, text: like(`${definer}@%`) })

  await rig.adopt({ mark: 'sent = true' })
  await admin.query(insert)
  expect(await rig.events()).toHaveLength(1)
  expect(await rig.adoptionCheck()).toMatchObject({ ok: true })
})

it('outbox doctor reports a forwarding trigger copied to another table until adopt removes the copy', async () => {
  await rig.createTable()
  await rig.adopt()

  const copy = `copy_${rig.user}`
  const definitions = await admin.query<{ statement: string }>(
    on(
      `SELECT replace(pg_get_triggerdef(oid), 'ON public.box', 'ON ${copy}.box') AS statement
       FROM pg_trigger WHERE tgrelid = CAST('box' AS regclass)`,
      `SELECT CONCAT('CREATE TRIGGER ${copy}.', trigger_name, ' AFTER INSERT ON ${copy}.box FOR EACH ROW ', action_statement) AS statement
       FROM information_schema.triggers WHERE event_object_schema = DATABASE() AND event_object_table = 'box'`,
    ),
  )
  await admin.query(`CREATE SCHEMA ${copy}`)
  await admin.query(`CREATE TABLE ${copy}.box AS SELECT * FROM box`)
  for (const { statement } of definitions) {
    await admin.raw(statement)
  }

  const checkBefore = await rig.adoptionCheck()
  const adoptCopy = (...flags: string[]) => rig.cli(['adopt', '--table', `${copy}.box`, ...flags])
  const attempts = [await adoptCopy(), await adoptCopy('--undo')]

  await rig.adopt()
  await admin.query(insert.replace('box', `${copy}.box`))
  const checkAfter = await rig.adoptionCheck()
  await admin.query(`DROP SCHEMA ${copy} ${on('CASCADE', '')}`)

  expect(checkBefore).toMatchObject({ ok: false, text: like(`${copy}.box`) })
  expect(attempts).toMatchObject(Array(2).fill({ code: 2, err: like('has a copy of the trigger on') }))
  expect(checkAfter).toMatchObject({ ok: true })
  expect(await rig.events()).toEqual([])
})
