// What --where does beyond choosing rows, which generated.slow.test.ts covers.
import { expect, it } from 'vitest'
import { like, startAdoptionRig } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on, isMysql } = rig
const adopt = (...args: string[]) => rig.cli(['adopt', '--table', 'box', ...args])
const write = (...keys: string[]) =>
  admin.query(`INSERT INTO box (event_type, payload, k) VALUES ${keys.map((k) => `('A', '{}', '${k}')`).join()}`)
const fallible = `CAST(k AS ${on('integer', 'SIGNED')}) = 1`

it('can be added in a script, repeated, widened and removed, but not forgotten', async () => {
  await rig.createTable()
  const options = ['--pending', 'NOT sent', '--mark', 'sent = true']
  await write('a', 'b', 'c')
  await adopt('--mark', 'sent = true')
  await admin.script((await adopt(...options, '--where', "k = 'a'", '--print')).out)
  await write('a', 'b', 'c')
  expect(await rig.sourceIds()).toEqual(['1', '4'])
  expect((await adopt(...options, '--where', "k = 'a'")).out).toContain('nothing was changed')
  expect(await adopt(...options)).toMatchObject({ code: 2, err: like('Give it again, or give --where true') })

  await adopt(...options, '--where', "k <> 'c'")
  expect(await rig.sourceIds()).toEqual(['1', '4', '2', '5'])
  await adopt('--where', 'true')
  await write('c')
  expect(await rig.sourceIds()).toEqual(['1', '4', '2', '5', '7'])
})

it('refuses a condition that fails for a pending row, and keeps a new row for which it fails', async () => {
  await rig.createTable()
  await write('x', '1', '2')
  expect(await adopt('--where', fallible, '--pending', 'true')).toMatchObject({ code: 2, err: like('--where fails') })
  expect(await rig.dryRun({ where: fallible })).toMatchObject({ sent: 1, excluded: 1, problems: [{ rows: 1 }] })
  await rig.adopt({ where: fallible, pending: 'id > 1' })
  await write('x')
  expect(await rig.refused()).toMatchObject([{ reason: like(/^--where could not be read/), source_row: like('"x"') }])
  expect(await rig.cli(['refused', 'send', '--column', '--where', '--reason', 'ours'])).toMatchObject({ code: 0 })
  expect(await rig.sourceIds()).toEqual(['2', '4'])

  await admin.query('ALTER TABLE box DROP COLUMN k')
  await admin.query(`INSERT INTO box (event_type, payload) VALUES ('A', '{}')`)
  expect(await rig.refused()).toMatchObject([{ source_id: '5' }])
  expect(await rig.adoptionCheck()).toMatchObject({ ok: false, help: like(`--where '${fallible}'`) })
})

it('refuses a column that has no value before the row is stored', async () => {
  await rig.createTable('event_type text, payload text, size int GENERATED ALWAYS AS (length(payload)) STORED')
  await expect(rig.adopt({ where: 'size > 1' })).rejects.toThrow(/--where reads size.*length/)
  expect((await adopt('--where', 'id > 1', '--dry-run')).code).toBe(isMysql ? 2 : 0)
})

it.skipIf(isMysql)('chooses each row by itself in a partition, beside skipped rows and nested inserts', async () => {
  await admin.script(`CREATE TABLE box (id int PRIMARY KEY, event_type text DEFAULT 'A', payload text DEFAULT '{}', sent boolean)
      PARTITION BY RANGE (id);
    CREATE TABLE box_1 PARTITION OF box DEFAULT;
    CREATE FUNCTION nest() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN INSERT INTO box (id, sent) VALUES (NEW.id + 10, NEW.id = 3); RETURN NEW; END';
    CREATE TRIGGER z BEFORE INSERT ON box FOR EACH ROW WHEN (NEW.id IN (3, 4)) EXECUTE FUNCTION nest()`)
  await rig.adopt({ where: 'NOT sent', mark: 'sent = true' })
  await admin.query(
    'INSERT INTO box (id, sent) VALUES (1, true), (1, false), (2, false), (3, false), (4, true) ON CONFLICT DO NOTHING',
  )
  expect(await rig.sourceIds()).toEqual(['14', '2', '3'])
})
