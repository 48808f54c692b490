// What the monitor, `status` and `doctor` report about an adopted table. The monitor has only its own role.
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { createMonitor } from '../../../src/runtime/monitor.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import { like, startAdoptionRig } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, isMysql, on } = rig
const [monitorUser, operator] = [`${rig.user}_monitor`, `${rig.user}_operator`]
for (const [name, role] of [
  [monitorUser, 'outbox_monitor'],
  [operator, 'outbox_operator'],
]) {
  await admin.query(`CREATE USER ${name} ${on("PASSWORD 'any' IN", "IDENTIFIED BY 'any' DEFAULT")} ROLE ${role}`)
  if (isMysql) {
    await admin.query(`GRANT SHOW VIEW ON ${rig.databaseName}.* TO ${name}`)
  }
}
if (!isMysql) {
  await admin.query(`ALTER ROLE ${monitorUser} SET search_path = ''`)
}
const database = openDatabase({ kind: 'direct', url: rig.url(monitorUser) })
afterAll(async () => {
  await database.close()
  await admin.query(`DROP USER ${monitorUser}, ${operator}`)
})

/** Runs the monitor and returns the logged problems and the alarm's metric. */
async function runMonitor(): Promise<readonly unknown[]> {
  const reported: unknown[] = []
  const telemetry = {
    metric(name: string, value: number) {
      if (name === 'RefusedRows') {
        reported.push(value)
      }
    },
    log(id: string, fields?: Record<string, unknown>) {
      if (id === 'adoption-broken') {
        reported.push(fields?.['problem'])
      }
    },
  }
  const store = createOutboxStore(database, { schema: 'outbox' })
  await createMonitor({ store, telemetry, settings: { installation: 'shop' } })({
    id: 'run',
    deadline: deadlineAfter(systemClock, 60_000),
  })
  return reported
}

const readStatus = async () => (await rig.cli(['status'], operator)).out
const marked = { map: ['ordering_key=k'], pending: 'NOT sent', mark: 'sent = true' }
const write = () => admin.query("INSERT INTO box (event_type, k, payload) VALUES ('A', 'k', '{}')")
const run = async (sql: string) => {
  for (const statement of sql.split(';')) {
    await admin.query(statement)
  }
}
const dropLater = (table: string) => onTestFinished(() => run(`DROP TABLE IF EXISTS ${table}`))
const swap = 'ALTER TABLE box RENAME TO other; ALTER TABLE rebuilt RENAME TO box'

const changes: readonly (readonly [name: string, sql: string | null, problem: string | null])[] = [
  ['a trigger is dropped', on('DROP TRIGGER $send ON box', 'DROP TRIGGER $send'), 'has a missing or disabled trigger'],
  ['a trigger is disabled', on('ALTER TABLE box DISABLE TRIGGER $send', null), 'has a missing or disabled trigger'],
  [
    'a trigger fires only on a replica',
    on('ALTER TABLE box ENABLE REPLICA TRIGGER $send', null),
    'has a missing or disabled trigger',
  ],
  ['the table is dropped', 'DROP TABLE box', 'dropped or renamed'],
  ['the table is renamed', 'ALTER TABLE box RENAME TO other', 'dropped or renamed'],
  [
    'a partitioned table is swapped in',
    on(`CREATE TABLE rebuilt (LIKE box) PARTITION BY HASH (id); ${swap}`, null),
    'has a missing or disabled trigger',
  ],
  ['a child table is added', on('CREATE TABLE other () INHERITS (box)', null), 'child table, other,'],
  ['a mapped column is dropped', 'ALTER TABLE box DROP COLUMN k', 'k no longer exists'],
  ['a marked column is renamed', 'ALTER TABLE box RENAME COLUMN sent TO done', 'sent no longer exists'],
  [
    'the type of a mapped column changes',
    on('ALTER TABLE box ALTER k TYPE char(3)', 'ALTER TABLE box MODIFY k char(3)'),
    'k was text',
  ],
  [
    'a column is added whose default reads another column',
    on(null, 'ALTER TABLE box ADD COLUMN note text DEFAULT (k)'),
    'incorrect values in note',
  ],
  ['the table is rebuilt in place', on('VACUUM FULL box', 'ALTER TABLE box PARTITION BY HASH (id) PARTITIONS 2'), null],
  ['a column is added', 'ALTER TABLE box ADD COLUMN note text', null],
]

it.each(changes.filter(([, sql]) => sql !== null))(
  'the monitor logs adoption-broken only for harmful changes to an adopted table (%s)',
  async (_, sql, problem) => {
    dropLater('other')
    await rig.createTable()
    const { triggers } = (await rig.adopt({ ...marked, pending: undefined })).change.record.definition
    await run(
      sql!.replace(
        '$send',
        triggers.find((name) => name.endsWith('_send'))!,
      ),
    )

    expect(await runMonitor()).toEqual(problem === null ? [] : [like(problem), 1])
  },
)

it('the monitor and status report that an adopted table was replaced until adopt is rerun', async () => {
  dropLater('other')
  await rig.createTable()

  await rig.adopt(marked)
  await run(`CREATE TABLE rebuilt ${on('(LIKE box INCLUDING INDEXES)', 'LIKE box')}; ${swap}`)
  await admin.query("INSERT INTO box VALUES (1, 'A', 'k', '{}', false)")

  expect(await runMonitor()).toEqual([like('has a missing or disabled trigger'), 1])
  expect(await readStatus()).toMatch(/box has a missing or disabled trigger[^]*run outbox adopt again/)

  await rig.adopt(marked)
  expect([await runMonitor(), await rig.sourceIds()]).toEqual([[], ['1']])
  expect(await readStatus()).not.toContain('adopt')
})

it('the monitor reports an outbox adopt backfill as stalled only if the backfill has made no recent progress', async () => {
  await rig.createTable()
  await write()
  const interruptAdoption = (part: string) =>
    expect(
      rig.adopt(marked, {
        before: (sql) => (sql.includes(part) ? Promise.reject(new Error('interrupted')) : undefined),
      }),
    ).rejects.toThrow('interrupted')

  const letHourPass = (table: string, column: string) =>
    run(`UPDATE outbox.${table} SET ${column} = ${column} - INTERVAL '1' HOUR`)
  await interruptAdoption('AS outcome')
  expect(await runMonitor()).toEqual([])

  await letHourPass('adoptions', 'changed_at')
  expect(await runMonitor()).toEqual([like('no progress'), 1])

  await write()
  await letHourPass('held_rows', 'held_at')
  expect((await readStatus()).match(/problem: .*adopt.*/g)).toEqual([like('no progress')])
  await interruptAdoption('AS newest')
  expect(await runMonitor()).toEqual([])

  await letHourPass('adoption_moves', 'progressed_at')
  expect(await runMonitor()).toEqual([like('no progress'), 2])
  await interruptAdoption('changed_at')
  expect(await runMonitor()).toEqual([])
})

it.skipIf(isMysql)(
  "the monitor checks a partition's triggers without waiting for a table lock or relying on search_path",
  async () => {
    await admin.script(`CREATE DOMAIN kind AS text;
    CREATE TABLE box (id int, event_type kind, payload text) PARTITION BY LIST (id);
    CREATE TABLE box_1 PARTITION OF box DEFAULT`)
    await rig.adopt()
    await admin.script('BEGIN; LOCK TABLE box')
    expect(await runMonitor().finally(() => admin.query('COMMIT'))).toEqual([])

    await admin.query('ALTER TABLE box_1 DISABLE TRIGGER ALL')
    expect(await runMonitor()).toEqual([like('has a missing or disabled trigger'), 1])
  },
)

it.runIf(isMysql)(
  "outbox status and doctor suggest a GRANT if the user who ran the migration can't see the adopted table",
  async () => {
    await rig.createTable()
    await rig.adopt()
    const name = `outbox.${mysqlRoutines.describe_adopted_table}`
    const [{ 'Create Function': original }] = (await admin.query(`SHOW CREATE FUNCTION ${name}`)) as [
      { 'Create Function': string },
    ]
    const defineAs = async (user: string) => {
      await admin.query(`DROP FUNCTION ${name}`)
      await admin.query(original.replace(/DEFINER=\S+ FUNCTION [^(]+/, `DEFINER=${user} FUNCTION ${name}`))
      await admin.query(`GRANT EXECUTE ON FUNCTION ${name} TO outbox_monitor, outbox_operator`)
    }

    await defineAs(operator)
    onTestFinished(() => defineAs('CURRENT_USER'))

    const fix = `grant REFERENCES and TRIGGER on it to ${operator}@%`
    expect(await runMonitor()).toEqual([like('is hidden'), 1])
    expect(await readStatus()).toContain(fix)
    expect(await rig.adoptionCheck()).toMatchObject({
      ok: false,
      text: like('the monitor cannot verify'),
      help: like(fix),
    })

    await admin.query(`GRANT REFERENCES, TRIGGER ON box TO ${operator}`)
    expect(await runMonitor()).toEqual([])
  },
)

it('outbox doctor fails if an adopted table has rows that still match both --pending and --where', async () => {
  await rig.createTable()
  await rig.adopt({ ...marked, where: "event_type = 'A'" })
  await write()
  await admin.query("INSERT INTO box (event_type, payload) VALUES ('Other', '{}')")
  expect(await rig.adoptionCheck()).toMatchObject({ ok: true })

  await admin.query('UPDATE box SET sent = false')
  expect(await rig.adoptionCheck()).toMatchObject({ ok: false, text: like('has 1 row matching --pending') })
})
