// Generates tables and rows, adopts each table, inserts more, and compares the outcome with a model and with a copy of
// the table.
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { startAdoptionRig, type Client } from '../../support/database/adoption-rig.js'

const rig = await startAdoptionRig()
const { admin, on } = rig
const seed = Number(process.env['OUTBOX_SEED'] ?? 1)
const tableCount = Number(process.env['OUTBOX_ADOPTED_TABLES'] ?? 2)

const integer = on('integer', 'SIGNED')
const serial = on('bigserial', 'BIGINT AUTO_INCREMENT')
const ids = {
  serial: `id ${serial} PRIMARY KEY`,
  uuid: `id ${on('uuid', 'char(36)')} PRIMARY KEY`,
  empty: `id varchar(99), dbid ${serial} PRIMARY KEY`,
  sharedByTenants: 'id char(36), PRIMARY KEY (id, tenant)',
  composite: 'PRIMARY KEY (tenant, n)',
  noKey: 'id int',
}
const idempotencyIndexes = {
  none: '',
  given: '',
  unique: ', UNIQUE (idempotency_key)',
  perTenant: ', UNIQUE (tenant, idempotency_key)',
}
const marks = { none: undefined, time: 'sent_at = now()', fallible: 'sent_at = now(), state = note' }
const conditions = {
  none: undefined,
  worker: "worker = '1'",
  unsent: 'sent_at IS NULL',
  fallible: `CAST(worker AS ${integer}) = 1`,
}
/** A column without fractions of a second rounds `now` up as often as down. */
const times = { none: 'NULL', past: "'2020-01-01'", now: 'CURRENT_TIMESTAMP(6)', future: "'2037-01-01'" }

const arbitraryKey = <Choices extends object>(choices: Choices) =>
  fc.constantFrom(...(Object.keys(choices) as (keyof Choices)[]))
const mostly = <Value>(usual: Value, ...others: Value[]) => fc.constantFrom(usual, usual, usual, usual, ...others)

const rows = fc.record({
  k: fc.constantFrom('a', 'A', 'b', null),
  payload: mostly('[1]', '[2]', '{'),
  idempotency_key: fc.constantFrom(null, null, 'x', 'X', 'y'),
  version: mostly('1', 'no number'),
  worker: mostly<string | null>('1', '2', 'no number', null),
  note: mostly<string | null>('ok', 'bad', 'too long', null),
  available_at: fc.constantFrom('none' as const, 'past' as const, 'now' as const, 'future' as const),
  sent_at: mostly<'none' | 'past'>('none', 'past'),
})
const cases = fc.record({
  id: arbitraryKey(ids),
  idempotency: arbitraryKey(idempotencyIndexes),
  mark: arbitraryKey(marks),
  where: arbitraryKey(conditions),
  isOrdered: mostly(true, false),
  existing: fc.array(rows, { maxLength: 12, size: 'max' }),
  statements: fc.array(fc.array(rows, { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 8 }),
})
type Case = typeof cases extends fc.Arbitrary<infer Value> ? Value : never
type Row = Case['existing'][number] & { readonly n: number }

/** Covers every kind of table regardless of the seed. */
const kinds = [
  { id: 'serial', idempotency: 'given', mark: 'fallible', where: 'none' },
  { id: 'uuid', idempotency: 'unique', mark: 'time', where: 'unsent' },
  { id: 'empty', idempotency: 'perTenant', mark: 'fallible', where: 'fallible' },
  { id: 'sharedByTenants', idempotency: 'none', mark: 'none', where: 'worker' },
  { id: 'composite', idempotency: 'given', mark: 'time', where: 'worker' },
  { id: 'noKey', idempotency: 'perTenant', mark: 'time', where: 'none' },
] as const
const examples = await Promise.all(
  kinds.map(async (kind, index): Promise<[Case]> => {
    const sampleRows = await fc.sample(fc.noBias(rows), { seed: index, numRuns: 36 })
    const statements = Array.from({ length: 8 }, (_, at) => sampleRows.slice(12 + 3 * at, 15 + 3 * at))
    return [{ ...kind, isOrdered: true, existing: sampleRows.slice(0, 12), statements }]
  }),
)

function insertSql(table: string, { id }: Case, batch: readonly Row[]): string {
  const uuid = (n: number): string => `00000000-0000-4000-8000-${String(n).padStart(12, '0')}`
  const records = batch.map((row) => ({
    ...row,
    ...{
      uuid: { id: uuid(row.n) },
      empty: { id: '' },
      sharedByTenants: { id: uuid(row.n >> 1) },
      noKey: { id: row.n },
      serial: {},
      composite: {},
    }[id],
    tenant: row.n % 2 === 0 ? 'é' : 'b',
  }))
  const literal = ([name, value]: [string, string | number | null | undefined]): string =>
    name.endsWith('_at') ? times[value as keyof typeof times] : value === null ? 'NULL' : `'${value}'`
  const values = records.map((record) => `(${Object.entries(record).map(literal).join()})`)
  return `INSERT INTO ${table} (${Object.keys(records[0] ?? {}).join()}) VALUES ${values.join()}`
}

/** Returns the accepted rows after checking that the table and its unadopted copy behave the same. */
async function insert(service: Client, scenario: Case, batch: readonly Row[]): Promise<readonly Row[]> {
  const attempt = (table: string) => service.query(insertSql(table, scenario, batch)).then(() => 'stored', String)
  const [plain, adopted] = [await attempt('plain'), await attempt('box')]

  expect(adopted).toBe(plain.replace('plain', 'box'))
  return plain === 'stored' ? batch : []
}

type RowOutcome = 'left' | 'sent' | 'skipped' | 'refused'

/** Models the expected outcome for each row. The rows must be in insertion order. */
function predictOutcomes({ where, idempotency }: Case, allRows: readonly Row[]): readonly RowOutcome[] {
  const payloads = new Map<string | null, string>()
  return allRows.map((row) => {
    if (where === 'fallible' && row.worker === 'no number') {
      return 'refused'
    }
    if (where === 'unsent' ? row.sent_at !== 'none' : where !== 'none' && row.worker !== '1') {
      return 'left'
    }
    if (row.payload === '{' || row.version !== '1') {
      return 'refused'
    }

    const earlierPayload = payloads.get(row.idempotency_key)
    if (earlierPayload !== undefined) {
      return earlierPayload === row.payload ? 'skipped' : 'refused'
    }
    if (idempotency === 'given' && row.idempotency_key !== null) {
      payloads.set(row.idempotency_key, row.payload)
    }
    return 'sent'
  })
}

async function runScenario(service: Client, scenario: Case) {
  await admin.query('DROP TABLE IF EXISTS box, plain')
  await rig.clear()
  for (const table of ['box', 'plain']) {
    await admin.query(`CREATE TABLE ${table} (n int, tenant varchar(9) ${on('', 'CHARACTER SET latin1')},
      event_type varchar(9) DEFAULT 'A', k varchar(9), payload text,
      idempotency_key varchar(9), version text, worker text, note text, available_at ${on('timestamptz(0)', 'TIMESTAMP')} NULL, sent_at timestamp NULL,
      state varchar(4) NOT NULL DEFAULT 'new' CHECK (state <> 'bad'), ${ids[scenario.id]}${idempotencyIndexes[scenario.idempotency]})`)
  }

  let n = 0
  const existing: Row[] = []

  for (const row of scenario.existing) {
    // The command rejects a mark or condition that fails for a pending row.
    const harmless = { ...row, n: ++n, note: 'ok', worker: row.worker === 'no number' ? '2' : row.worker }
    // Without a key, a row that is half a second ahead is scheduled or not, depending on how long the dry run takes.
    if (harmless.available_at === 'now' && (harmless.k === null || !scenario.isOrdered)) {
      harmless.available_at = 'past'
    }
    existing.push(...(await insert(service, scenario, [harmless])))
  }
  const pending = existing.filter(({ sent_at }) => sent_at === 'none')
  const request = {
    map: [
      'aggregate_type=n',
      `event_version=CAST(version AS ${integer})`,
      ...(scenario.isOrdered ? ['ordering_key=k'] : []),
      ...(scenario.idempotency === 'given' ? ['idempotency_key=idempotency_key'] : []),
    ],
    where: conditions[scenario.where],
    mark: marks[scenario.mark],
    pending: 'sent_at IS NULL',
    orderBy: 'n',
  }
  const dryRun = await rig.dryRun(request)

  await rig.adopt(request)
  const added: Row[] = []
  for (const batch of scenario.statements) {
    added.push(
      ...(await insert(
        service,
        scenario,
        batch.map((row) => ({ ...row, n: ++n })),
      )),
    )
  }

  const queued = await admin.query(
    'SELECT e.aggregate_type, q.ordering_key FROM outbox.events e JOIN outbox.queue q ON q.event_id = e.id ORDER BY q.seq',
  )
  const refused = (await rig.refused()).map((row) => [
    Number(row['aggregate_type']),
    row['source_row']?.includes('no number') === true,
  ])
  const marked = await admin.query(`SELECT n FROM box WHERE sent_at > '2021-01-01' OR state <> 'new' ORDER BY n`)
  return { pending, added, outcome: { queued, refused, marked, dryRun } }
}

function expectedOutcome(scenario: Case, pending: readonly Row[], added: readonly Row[]) {
  const allRows = [...pending, ...added]
  const outcomes = predictOutcomes(scenario, allRows)
  const filterByOutcome = (outcome: RowOutcome, among: readonly Row[] = allRows): Row[] =>
    among.filter((row) => outcomes[allRows.indexOf(row)] === outcome)
  const getOrderingKey = (row: Row): string | null =>
    scenario.isOrdered && row.available_at !== 'future' ? row.k : null
  const isSelected = (row: Row): boolean =>
    !filterByOutcome('left').includes(row) && !(scenario.where === 'fallible' && row.worker !== '1')
  const isMarkable = (row: Row): boolean =>
    scenario.mark === 'time' || (scenario.mark === 'fallible' && row.note === 'ok')

  const scheduled = filterByOutcome('sent', pending).filter(({ available_at }) => available_at === 'future')
  const counts = {
    excluded: filterByOutcome('left', pending).length,
    sent: filterByOutcome('sent', pending).length,
    skipped: filterByOutcome('skipped', pending).length,
    refused: filterByOutcome('refused', pending).length,
    scheduled: scheduled.length,
    withoutKey: scheduled.filter(({ k }) => scenario.isOrdered && k !== null).length,
  }

  return {
    queued: filterByOutcome('sent').map((row) => ({
      aggregate_type: String(row.n),
      ordering_key: getOrderingKey(row),
    })),
    // A refused row includes its source columns if an expression failed.
    refused: filterByOutcome('refused').map(({ n, version, worker }) => [
      n,
      version !== '1' || (scenario.where === 'fallible' && worker !== '1'),
    ]),
    marked: allRows.filter((row) => isSelected(row) && isMarkable(row)).map(({ n }) => ({ n })),
    dryRun: pending.some(isSelected) ? counts : { isSample: true },
  }
}

it(
  `outbox adopt forwards random rows as the model predicts without failing an INSERT (OUTBOX_SEED=${seed})`,
  { timeout: 120_000 + tableCount * 10_000 },
  async () => {
    const service = await rig.service()
    const property = fc.property(cases, async (scenario) => {
      const { pending, added, outcome } = await runScenario(service, scenario)
      expect(outcome).toMatchObject(expectedOutcome(scenario, pending, added))
    })
    await fc.assert(property, { seed, examples, numRuns: examples.length + tableCount, endOnFailure: tableCount < 10 })
  },
)
