// Changes each definition in the manifest in each way, and follows the advice that `doctor` prints. One object per kind
// of change runs by default. The nightly run sets OUTBOX_TEST_ALL_DEFINITIONS to run all of them.
import { describe, expect, test } from 'vitest'
import { engines } from '../../src/store/engine.js'
import { describeFiles, describeInbox } from '../../src/store/migrate/installed-schema.js'
import { allFiles, readExpectedDefinitions, readSchemaDefinition } from '../../src/store/schema-files.js'
import { parseDefinitionKey, toRoutineName } from '../../src/store/schema/definitions.js'
import { schemaVersion } from '../../src/store/shared/check-schema.js'
import { startDriftRig } from '../support/database/drift-rig.js'
import { engine, isMysql } from '../support/database/engine.js'

const rig = await startDriftRig()
const { admin } = rig
const schema = await rig.install()
const HEALTHY = { ok: true, text: `version ${schemaVersion}` }

const statements = [
  ...describeFiles(engines[engine], allFiles(readSchemaDefinition(engine))).statements,
  ...describeInbox(engines[engine]),
]
const columns = statements.flatMap((statement) => statement.columns ?? [])

/** Returns the statements that change an object, or undefined if the change doesn't apply to it. */
type Alteration = (object: string, value: string) => string | readonly string[] | undefined

/** Drops a PostgreSQL index, which can belong to a constraint. */
const dropIndex = (table: string, name: string) => [
  `ALTER TABLE ${table} DROP CONSTRAINT IF EXISTS ${name}`,
  `DROP INDEX IF EXISTS ${name}`,
]

function listKeyAlterations(isPrimary: boolean): Record<string, Alteration> {
  const parse = (object: string, value: string) => {
    const [table = '', name = ''] = object.split('.')
    const definition = statements.find(
      (statement) => statement.kind === 'table' && statement.name === table,
    )?.primaryKey
    const key = (isPrimary ? (definition ?? '') : value).replaceAll(/^.*\(|\).*$/g, '').split(', ')
    const other = columns.find(
      (column) =>
        column.table === table &&
        !key.includes(column.name) &&
        !key.includes(`"${column.name}"`) &&
        // A primary key would make a nullable column NOT NULL, which is a second change.
        !column.isNullable &&
        (isMysql ? /^(int|bigint|datetime|boolean)/ : /^(?!json)/).test(column.type),
    )
    return { table, name, key, other: other?.name }
  }

  const replace = (
    { table, name }: ReturnType<typeof parse>,
    key: readonly string[],
    clause = '',
    unique = 'UNIQUE',
  ) => {
    const alter = `ALTER TABLE ${schema}.${table}`
    if (isPrimary) {
      return `${alter} DROP ${isMysql ? 'PRIMARY KEY' : `CONSTRAINT ${table}_pkey`}, ADD PRIMARY KEY (${key.join()}) ${clause}`
    }
    return isMysql
      ? `${alter} DROP KEY ${name}, ADD ${unique} KEY ${name} (${key.join()})`
      : [...dropIndex(table, name), `CREATE ${unique} INDEX ${name} ON ${schema}.${table} (${key.join()}) ${clause}`]
  }
  const alteration =
    (change: (parsed: ReturnType<typeof parse>) => ReturnType<Alteration>): Alteration =>
    (object, value) =>
      change(parse(object, value))

  return {
    'gains a column': alteration((parsed) => parsed.other && replace(parsed, [...parsed.key, parsed.other])),
    'loses a column': alteration((parsed) =>
      parsed.key.length > 1 ? replace(parsed, parsed.key.slice(0, -1)) : undefined,
    ),
    ...(isPrimary
      ? {
          'is dropped': alteration(({ table }) =>
            // MySQL requires a key on an AUTO_INCREMENT column.
            isMysql && columns.some((column) => column.table === table && column.identity !== undefined)
              ? undefined
              : `ALTER TABLE ${schema}.${table} DROP ${isMysql ? 'PRIMARY KEY' : `CONSTRAINT ${table}_pkey`}`,
          ),
        }
      : { 'is no longer unique': alteration((parsed) => replace(parsed, parsed.key, '', '')) }),
    ...(isMysql && {
      'only covers a prefix': alteration((parsed) => {
        const text = columns.find(
          ({ table, name, type }) => table === parsed.table && parsed.key.includes(name) && type.includes('char'),
        )
        return (
          text &&
          replace(
            parsed,
            parsed.key.map((name) => (name === text.name ? `${name}(3)` : name)),
          )
        )
      }),
    }),
    ...(!isMysql &&
      isPrimary && { 'becomes deferrable': alteration((parsed) => replace(parsed, parsed.key, 'DEFERRABLE')) }),
    ...(!isMysql &&
      !isPrimary && {
        'gains a condition': alteration((parsed) => replace(parsed, parsed.key, `WHERE ${parsed.other} IS NULL`)),
        'becomes a wider constraint': alteration(({ table, name, key, other }) => [
          ...dropIndex(table, name),
          `ALTER TABLE ${schema}.${table} ADD CONSTRAINT ${name} UNIQUE (${[...key, other].join()})`,
        ]),
      }),
  }
}

const findSql = (kind: string, name: string): string =>
  statements.findLast(
    (statement) => statement.kind === kind && statement.name === name && statement.sql.startsWith('CREATE'),
  )?.sql ?? ''

/** Recreates a trigger from its edited source. */
const editTrigger =
  (edit: (sql: string) => string): Alteration =>
  (object) => {
    const [table = '', name = ''] = object.split('.')
    const sql = findSql('trigger', name)
    if (edit(sql) === sql) {
      return undefined
    }
    if (isMysql) {
      return [`DROP TRIGGER ${schema}.${name}`, edit(sql).replaceAll('outbox.', `${schema}.`)]
    }
    return [`DROP TRIGGER ${name} ON ${table}`, edit(sql), `ALTER TABLE ${table} ENABLE ALWAYS TRIGGER ${name}`]
  }

/** A routine's body is a block, a `RETURN` or a statement that ends with a condition. */
function editMysqlRoutine(sql: string): string {
  if (/\bBEGIN\b/.test(sql)) {
    return sql.replace(/END$/, 'DO 0; END')
  }
  return /\bRETURN\s/.test(sql) ? sql.replace(/\bRETURN\s([^]*)/, 'RETURN ($1)') : `${sql} AND TRUE`
}

const inSchema = (object: string): string =>
  isMysql ? object.replace(' ', ` ${schema}.`) : `FUNCTION ${schema}.${object.replaceAll('outbox.', `${schema}.`)}`

const alterations: Record<string, Record<string, Alteration>> = {
  'primary key': listKeyAlterations(true),
  index: listKeyAlterations(false),
  trigger: isMysql
    ? {
        'has another body': editTrigger((sql) => sql.replace(/FOR EACH ROW[^]*/, 'FOR EACH ROW DO 0')),
        // A trigger can only precede one that fires on the same event.
        'fires on another event': editTrigger((sql) =>
          sql.replace(' INSERT ON ', ' UPDATE ON ').replace(/ PRECEDES \w+/, ''),
        ),
      }
    : {
        'fires on another event': editTrigger((sql) => sql.replace(' INSERT ON ', ' UPDATE ON ')),
        'is recreated with a condition and without its mode': (object) =>
          [editTrigger((sql) => sql.replace(/(WHEN .*\s)?EXECUTE/, 'WHEN (false) EXECUTE'))(object, '') ?? []]
            .flat()
            .slice(0, -1),
        'fires for fewer columns': editTrigger((sql) => sql.replace(' UPDATE ON ', ' UPDATE OF name ON ')),
        'loses its transition table': editTrigger((sql) => sql.replace('REFERENCING NEW TABLE AS new_events', '')),
        'has another condition': editTrigger((sql) => sql.replace(/(WHEN .*\s)?EXECUTE/, 'WHEN (false) EXECUTE')),
        'calls another function': editTrigger((sql) =>
          sql.replace(/FUNCTION \w+/, 'FUNCTION suppress_redundant_updates_trigger'),
        ),
      },
  firing: {
    // `doctor` has a separate check for `enqueue`, which drift.test.ts covers.
    'is disabled': (object) =>
      object === 'events.enqueue' ? undefined : `ALTER TABLE ${schema}.${object.replace('.', ' DISABLE TRIGGER ')}`,
  },
  visibility: { 'is lost': (object) => `ALTER TABLE ${schema}.${object.replace('.', ' ALTER INDEX ')} INVISIBLE` },
  body: {
    'is edited': (object) => {
      const sql = findSql('routine', toRoutineName(object))
      if (!isMysql) {
        return sql
          .replace(/^CREATE (OR REPLACE )?/, 'CREATE OR REPLACE ')
          .replace(/RETURN NEW|true\)/, (code) => (code === 'true)' ? 'false)' : 'RETURN OLD'))
      }
      const edited = editMysqlRoutine(sql)
      return [
        `DROP ${inSchema(object)}`,
        edited.replaceAll('outbox.', `${schema}.`).replaceAll("'outbox'", `'${schema}'`),
      ]
    },
  },
  security: {
    'is reversed': (object, value) =>
      `ALTER ${inSchema(object)} ${isMysql ? 'SQL' : ''} SECURITY ${value === 'DEFINER' ? 'INVOKER' : 'DEFINER'}`,
  },
  'search path': {
    'starts with public': (object) => `ALTER ${inSchema(object)} SET search_path = public, ${schema}`,
    'is empty': (object) => `ALTER ${inSchema(object)} SET search_path = ''`,
    'is quoted as one name': (object) => `ALTER ${inSchema(object)} SET search_path = '${schema}, pg_temp'`,
    'is removed': (object, value) => (value === 'outbox' ? `ALTER ${inSchema(object)} RESET search_path` : undefined),
  },
  cache: { 'is raised': (object) => `ALTER SEQUENCE ${schema}.${object} CACHE 20` },
  persistence: {
    // Sequences can be unlogged in PostgreSQL 15 and later.
    'is lost': (object) =>
      object.startsWith('SEQUENCE') && postgresVersion < 150_000
        ? undefined
        : `ALTER ${object.replace(' ', ` ${schema}.`)} SET UNLOGGED`,
  },
  'row security': { 'is enabled': (object) => `ALTER TABLE ${schema}.${object} ENABLE ROW LEVEL SECURITY` },
}

const [server] = isMysql ? [] : await admin.query('SHOW server_version_num')
const postgresVersion = Number(server?.['server_version_num'])
await admin.query(isMysql ? `USE ${schema}` : `SET search_path = ${schema}`)

const definitions = [...readExpectedDefinitions(engine)].map(([key, value]) => ({ ...parseDefinitionKey(key), value }))

/** Objects that always run, because each has a different risk or fix. */
const notableObjects =
  /^(inbox_events|events|queue_seq|held_rows_position_seq|enqueue\(.*|keep_pause.*|inbox_mark_call.*|SEQUENCE .*|.*outbox\.refused_rows.*)$|\.(enqueue|keep_pause|events_idempotency_key|queue_priority|leases_token)/
const shouldTestAll = process.env['OUTBOX_TEST_ALL_DEFINITIONS'] === '1'

const cases = Object.entries(alterations).flatMap(([attribute, ways]) =>
  Object.entries(ways).flatMap(([way, alter]) =>
    definitions
      .filter((definition) => definition.attribute === attribute)
      .map(({ object, value }) => ({ attribute, way, object, sql: [alter(object, value) ?? []].flat() }))
      .filter(({ sql }) => sql.length > 0)
      .filter(({ object }, index) => shouldTestAll || index === 0 || notableObjects.test(object)),
  ),
)

test('every kind of definition in the manifest has an alteration', () => {
  expect(new Set(cases.map(({ attribute }) => attribute))).toEqual(
    new Set(definitions.map(({ attribute }) => attribute)),
  )
})

test.each(cases)(
  'doctor reports and its fix restores the $attribute of $object if it $way',
  async ({ attribute, object, sql }) => {
    const isWarning =
      ['security', 'search path', 'persistence', 'row security'].includes(attribute) ||
      object === 'held_rows_position_seq' ||
      (attribute === 'visibility' && !/\.(events_idempotency_key|queue_(event|key|next|priority))$/.test(object))
    const name = toRoutineName(object).split(/[. ]/).at(-1) ?? ''
    for (const statement of sql) {
      await admin.query(statement)
    }

    const { ok, text, help } = await rig.checkSchema(schema)
    await rig.follow(schema, ok ? text : help)

    expect(ok).toBe(isWarning)
    expect(text.split('To restore it')[0]).toMatch(new RegExp(`\\b${name}\\b`))
    expect(text.split(`trigger ${name} `).length).toBeLessThanOrEqual(2)
    expect(await rig.checkSchema(schema)).toEqual(HEALTHY)
  },
)

const on = (postgres: string | undefined, mysql: string | undefined) => (isMysql ? mysql : postgres)

// On PostgreSQL, only ICU's collations can ignore case, and some builds don't include it.
const hasIcu = !isMysql && (await admin.query("SELECT 1 FROM pg_collation WHERE collprovider = 'i' LIMIT 1")).length > 0
const createCollation =
  "CREATE COLLATION IF NOT EXISTS caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false)"

describe.each([
  ['inbox_events', 'consumer, event_id, replay_id'],
  ['inbox', 'event_id, replay_id'],
])('doctor warns about table %s, and its fix restores it, if', (table, key) => {
  const alter = `ALTER TABLE ${table}`
  const dropKey = `DROP ${on(`CONSTRAINT ${table}_pkey`, 'PRIMARY KEY')}`

  const inboxChanges = [
    [
      'a column has another type',
      `${alter} ${on('ALTER event_id TYPE varchar(36)', 'MODIFY event_id VARCHAR(36) NOT NULL')}`,
    ],
    ['a column loses its default', `${alter} ALTER handled_at DROP DEFAULT`],
    ['a column is dropped', `${alter} DROP handled_at`],
    [
      'its collation ignores case',
      on(
        hasIcu ? `${createCollation}; ${alter} ALTER event_id TYPE text COLLATE caseless` : undefined,
        `${alter} CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci`,
      ),
    ],
    [
      'a unique index has only part of the key',
      `CREATE UNIQUE INDEX ${on('"by $fix$ ""id"', '`by ``id`')} ON ${table} (event_id)`,
    ],
    ['a unique constraint has only part of the key', `${alter} ADD UNIQUE (event_id)`],
    ['a unique index has only a prefix of the key', on(undefined, `${alter} ADD UNIQUE (event_id(5), replay_id)`)],
    [
      'its primary key is narrower than a correct index',
      `${alter} ${dropKey}, ADD PRIMARY KEY (event_id), ADD UNIQUE (${key})`,
    ],
  ].filter((change): change is [string, string] => change[1] !== undefined)

  test.each(inboxChanges)('%s', async (_, sql) => {
    for (const statement of sql.split('; ')) {
      await admin.query(statement)
    }

    const { ok, text } = await rig.checkSchema(schema)
    await rig.follow(schema, text)

    expect(ok).toBe(true)
    expect(text.split('To restore it')[0]).toMatch(new RegExp(`\\b${table}\\b`))
    expect(await rig.checkSchema(schema)).toEqual(HEALTHY)
    // The migration rebuilds the index on a dropped column.
    expect(await rig.cli(schema, ['migrate', '--inbox'])).toMatchObject({ code: 0, err: '' })
  })
})

describe('doctor and the migration ignore', () => {
  const dropInboxKey = `ALTER TABLE inbox_events DROP ${on('CONSTRAINT inbox_events_pkey', 'PRIMARY KEY')}`

  const ignoredChanges = [
    [
      "the order of a key's columns, which doesn't change what it rejects",
      `${dropInboxKey}, ADD PRIMARY KEY (replay_id, event_id, consumer)`,
    ],
    [
      'a surrogate primary key, as long as a unique index rejects the same rows',
      `ALTER TABLE inbox DROP ${on('CONSTRAINT inbox_pkey, ADD id bigserial', 'PRIMARY KEY, ADD id BIGINT AUTO_INCREMENT')} PRIMARY KEY, ADD UNIQUE (event_id, replay_id)`,
    ],
    [
      "a primary key's name, which no statement uses",
      on('ALTER TABLE events RENAME CONSTRAINT events_pkey TO pk_events', undefined),
    ],
    [
      'included columns and a condition that only excludes nulls, since nulls never conflict',
      on(
        'DROP INDEX events_idempotency_key; CREATE UNIQUE INDEX events_idempotency_key ON events (idempotency_key) INCLUDE (id)',
        undefined,
      ),
    ],
    [
      'the columns of other indexes, which only affect speed',
      on(
        'DROP INDEX audit_action; CREATE INDEX audit_action ON audit (action)',
        'ALTER TABLE audit DROP KEY audit_action, ADD KEY audit_action (action)',
      ),
    ],
    [
      "the cache of sequences that don't order events",
      on('ALTER SEQUENCE audit_id_seq CACHE 20; ALTER SEQUENCE key_lock_epoch CACHE 20', undefined),
    ],
    ['logging for the unlogged tables, which only costs time', on('ALTER TABLE key_locks SET LOGGED', undefined)],
    [
      "a search path that starts with the outbox's schema or with pg_catalog, which is searched first anyway",
      on(
        `ALTER FUNCTION enqueue SET search_path = pg_catalog, ${schema}, public; ALTER FUNCTION put_off SET search_path = ${schema}`,
        undefined,
      ),
    ],
    [
      'the security and search path of routines that use no tables',
      on("ALTER FUNCTION keep_pause SECURITY DEFINER; ALTER FUNCTION inbox_mark_call SET search_path = ''", undefined),
    ],
    [
      "a routine's other settings, which belong to the DBA",
      on(
        "ALTER FUNCTION enqueue SET lock_timeout = '1s' SET work_mem = '8MB'",
        "ALTER FUNCTION write_events COMMENT 'reviewed'",
      ),
    ],
    [
      "a user's own overload of a routine",
      on(
        "CREATE FUNCTION put_off(text) RETURNS int LANGUAGE sql SECURITY DEFINER SET search_path = public AS 'SELECT 1'; REVOKE ALL ON FUNCTION put_off(text) FROM PUBLIC",
        undefined,
      ),
    ],
    [
      "a user's own columns and indexes",
      'ALTER TABLE events ADD tenant VARCHAR(20); CREATE UNIQUE INDEX by_tenant ON events (tenant, id)',
    ],
    [
      "an inbox's optional columns, and unique indexes that accept every valid record",
      `ALTER TABLE inbox_events ADD note VARCHAR(20); CREATE UNIQUE INDEX by_note ON inbox_events (note, event_id)`,
    ],
    ["a user's own invisible index", on(undefined, 'CREATE INDEX by_version ON events (event_version) INVISIBLE')],
    [
      "a user's own triggers",
      on(
        'CREATE TRIGGER enqueue_audit BEFORE UPDATE ON events FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()',
        'CREATE TRIGGER enqueue_audit AFTER INSERT ON events FOR EACH ROW DO 0',
      ),
    ],
    ["a user's own grants", on('GRANT SELECT ON routes TO PUBLIC', 'GRANT SELECT ON routes TO outbox_writer')],
  ].filter((change): change is [string, string] => change[1] !== undefined)

  test.each(ignoredChanges)('%s', async (_, sql) => {
    for (const statement of sql.split('; ')) {
      await admin.query(statement)
    }

    expect(await rig.checkSchema(schema)).toEqual(HEALTHY)
    expect(await rig.migrate(schema)).toEqual({ schema, schemaVersion, applied: [], installation: null })
  })
})
