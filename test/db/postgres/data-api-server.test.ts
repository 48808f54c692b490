import { describe, expect, it } from 'vitest'
import type { Field } from '@aws-sdk/client-rds-data'
import { startTestDataApi } from '../../support/database/data-api.js'
import { dataApiClient, failure, parameter } from '../../support/database/data-api-client.js'

const api = await startTestDataApi()
const { execute, value, batch } = dataApiClient(api)
const ID = '0197f3a2-0000-7000-8000-000000000001'

const getSqlState = async (call: Promise<unknown>) => /; SQLState: (\w{5})$/.exec((await failure(call)).message)?.[1]

describe('parameter types of the local Data API', () => {
  const types: readonly [Field, string][] = [
    [{ stringValue: 'x' }, 'text'],
    [{ longValue: 1 }, 'bigint'],
    [{ booleanValue: true }, 'boolean'],
    [{ doubleValue: 1.5 }, 'double precision'],
    [{ blobValue: Buffer.from('x') }, 'bytea'],
  ]
  it.each(types)('the parameter %j has the PostgreSQL type %s', async (field, type) => {
    const result = await value('SELECT pg_typeof(:p)::text', { parameters: [parameter('p', field)] })
    expect(result).toEqual({ stringValue: type })
  })

  it.each([
    ['DATE', 'date', '2026-11-29'],
    ['DECIMAL', 'numeric', '12.50'],
    ['JSON', 'jsonb', '{"a":1}'],
    ['TIME', 'time without time zone', '10:00:00.123'],
    ['TIMESTAMP', 'timestamp without time zone', '2026-11-29 10:00:00.123'],
    ['UUID', 'uuid', ID],
  ] as const)('the %s type hint gives a string the PostgreSQL type %s', async (hint, type, text) => {
    const parameters = [parameter('p', { stringValue: text }, hint)]
    expect(await value('SELECT pg_typeof(:p)::text', { parameters })).toEqual({ stringValue: type })
  })

  it('a string does not turn into a uuid without a cast or a hint', async () => {
    await execute('CREATE TABLE typed (id uuid, at timestamptz, body jsonb, amount numeric, number int, note text)')
    const text = { parameters: [parameter('p', { stringValue: ID })] }
    expect(await failure(execute('INSERT INTO typed (id) VALUES (:p)', text))).toMatchObject({
      name: 'DatabaseErrorException',
      status: 400,
      message: expect.stringMatching(/SQLState: 42804$/) as string,
    })
    expect(await getSqlState(execute('SELECT 1 FROM typed WHERE id = :p', text))).toBe('42883')

    await execute('INSERT INTO typed (id) VALUES (CAST(:p AS uuid))', text)
    await execute('INSERT INTO typed (id) VALUES (:p::uuid)', text)
    await execute('INSERT INTO typed (id) VALUES (:p)', { parameters: [parameter('p', { stringValue: ID }, 'UUID')] })
    expect(await value('SELECT count(*) FROM typed')).toEqual({ longValue: 3 })
  })

  it.each(['at', 'body', 'number'])(
    'a string isn\'t implicitly cast when it\'s inserted into the non-text column "%s"',
    async (column) => {
      const parameters = [parameter('p', { stringValue: '1' })]
      expect(await getSqlState(execute(`INSERT INTO typed (${column}) VALUES (:p)`, { parameters }))).toBe('42804')
    },
  )

  it('null takes the type that its context requires', async () => {
    const parameters = [parameter('p', { isNull: true })]
    await execute('INSERT INTO typed (id, at, body, amount, number, note) VALUES (:p, :p, :p, :p, :p, :p)', {
      parameters,
    })
    expect(await value('SELECT CAST(:p AS uuid)', { parameters })).toEqual({ isNull: true })
  })

  it('a 64-bit longValue keeps all its digits', async () => {
    const parameters = [parameter('p', { longValue: 9007199254740991 })]
    expect(await value('SELECT (:p * 1024)::text', { parameters })).toEqual({ stringValue: '9223372036854774784' })

    const body = { resourceArn: api.resourceArn, secretArn: api.secretArn, database: api.database, sql: 'SELECT :p' }
    const raw = JSON.stringify({ ...body, parameters: [{ name: 'p', value: { longValue: 1 } }] })
    const headers = { authorization: 'any', 'content-type': 'application/json' }
    const request = { method: 'POST', headers, body: raw.replace('"longValue":1', '"longValue": 9223372036854775807') }
    const response = await fetch(`${api.endpoint}/Execute`, request)

    expect(await response.text()).toContain('"longValue":9223372036854775807')
  })

  it.each(['2026-11-29T10:00:00', '2026-11-29 10:00:00Z'])(
    'the TIMESTAMP type hint rejects the format of %s',
    async (text) => {
      const parameters = [parameter('p', { stringValue: text }, 'TIMESTAMP')]
      expect(await failure(execute('SELECT :p', { parameters }))).toMatchObject({
        name: 'DatabaseErrorException',
        status: 400,
      })
    },
  )

  it('a parameter that appears twice is bound twice, possibly with different types', async () => {
    const parameters = [parameter('p', { stringValue: '7' })]
    const { records } = await execute('SELECT :p::int, :p::text', { parameters })
    expect(records).toEqual([[{ longValue: 7 }, { stringValue: '7' }]])
  })

  it('a colon in a literal, name, comment, cast or dollar quote does not start a parameter', async () => {
    const sql = `SELECT '12:30'::text || E'it\\'s :a' || $$ :b $$ || $t$ $$ :c $t$ AS "x:d" -- :e
      /* :f /* :g */ :h */`
    expect((await execute(sql, { includeResultMetadata: true })).columnMetadata?.[0]?.label).toBe('x:d')
    expect(await value(sql)).toEqual({ stringValue: "12:30it's :a :b  $$ :c " })
  })

  it('a PostgreSQL-style positional placeholder is rejected', async () => {
    const parameters = [parameter('p', { longValue: 1 })]
    expect(await getSqlState(execute('SELECT $1::bigint, :p', { parameters }))).toBe('42P02')
  })
})

describe('statements of the local Data API', () => {
  it('a call with two statements is rejected without running either', async () => {
    await execute('CREATE TABLE once (n int)')
    const twoStatements = 'INSERT INTO once VALUES (1); INSERT INTO once VALUES (2)'
    const expectedError = { name: 'ValidationException', status: 400, message: "Multistatements aren't supported." }

    expect(await failure(execute(twoStatements))).toMatchObject(expectedError)
    expect(
      await failure(execute(twoStatements.replace('1', ':p'), { parameters: [parameter('p', { longValue: 1 })] })),
    ).toMatchObject(expectedError)
    expect(await value('SELECT count(*) FROM once')).toEqual({ longValue: 0 })
  })

  it('semicolons in a function body, literal or comment, or at the end, do not separate statements', async () => {
    await execute(`CREATE FUNCTION three() RETURNS int LANGUAGE plpgsql AS $f$ BEGIN PERFORM 1; RETURN 3; END; $f$;`)
    const hasAtomic = await value(`SELECT CAST(current_setting('server_version_num') AS int) >= 140000`)
    const body = hasAtomic?.booleanValue === true ? 'BEGIN ATOMIC SELECT 1; SELECT 4; END' : `AS 'SELECT 1; SELECT 4'`
    await execute(`CREATE FUNCTION four() RETURNS int LANGUAGE sql ${body}`)

    expect(await value(`SELECT three() + four() /* ; */ WHERE ';' = ';' -- ;`)).toEqual({ longValue: 7 })
  })

  it("query plans aren't cached between calls", async () => {
    // The planner evaluates immutable functions, so the sequence counts the plans.
    await api.db.query(`CREATE SEQUENCE plans;
      CREATE FUNCTION count_plan() RETURNS bigint IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN nextval('plans'); END $$;
      CREATE FUNCTION plan_number() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN RETURN (SELECT count_plan()); END $$`)
    for (let call = 1; call <= 20; call++) {
      expect(await value('SELECT plan_number()')).toEqual({ longValue: call })
    }
  })

  it('no session state survives a call', async () => {
    await execute(`SET work_mem = '5MB'`)
    await execute('CREATE TEMP TABLE gone (n int)')
    await execute('SELECT pg_advisory_lock(1)::text')
    await expect
      .poll(() =>
        api.db.query(
          `SELECT 1 FROM pg_locks JOIN pg_database d ON d.oid = database WHERE locktype = 'advisory' AND datname = current_database()`,
        ),
      )
      .toEqual([])
    for (let call = 0; call < 5; call++) {
      expect(await value('SHOW work_mem')).toEqual({ stringValue: '4MB' })
    }
    expect(await getSqlState(execute('SELECT * FROM gone'))).toBe('42P01')

    await execute('SET ROLE pg_monitor')
    for (let call = 0; call < 5; call++) {
      expect(await value('SELECT current_user::text')).toEqual({ stringValue: 'postgres' })
    }
    await execute('BEGIN')
    await execute('CREATE TABLE committed_alone (n int)')

    expect(await api.db.query('SELECT n FROM committed_alone')).toEqual([])
  })

  it("a plain BEGIN doesn't open a transaction", async () => {
    await execute('BEGIN')
    await execute('INSERT INTO once VALUES (3)')

    await expect.poll(() => api.db.query('SELECT n FROM once')).toEqual([{ n: 3 }])
    await expect
      .poll(() =>
        api.db.query(`SELECT 1 FROM pg_stat_activity WHERE state LIKE 'idle in%' AND datname = current_database()`),
      )
      .toEqual([])
  })
})

describe('the local Data API', () => {
  it('returns each value in the field that matches its column type', async () => {
    const sql = `SELECT true, 1::int2, 2::int4, 3::int8, 1.5::float4, 2.5::float8, 12.50::numeric, 'x'::text, 'y'::varchar, 'z'::char(3),
      '${ID}'::uuid, '{"b":1, "a":2}'::json, '{"b":1, "a":2}'::jsonb, '2026-11-29'::date, '10:00:01'::time, '\\x00ff'::bytea, NULL,
      ARRAY[1,2], ARRAY['a b','c,"d"'], ARRAY[true], ARRAY[]::text[]`
    const { records } = await execute(sql)

    expect(records?.[0]).toEqual([
      ...[
        { booleanValue: true },
        { longValue: 1 },
        { longValue: 2 },
        { longValue: 3 },
        { doubleValue: 1.5 },
        { doubleValue: 2.5 },
      ],
      ...['12.50', 'x', 'y', 'z  ', ID, '{"b":1,"a":2}', '{"a":2,"b":1}', '2026-11-29', '10:00:01'].map((text) => ({
        stringValue: text,
      })),
      { blobValue: new Uint8Array([0, 255]) },
      { isNull: true },
      { arrayValue: { longValues: [1, 2] } },
      { arrayValue: { stringValues: ['a b', 'c,"d"'] } },
      { arrayValue: { booleanValues: [true] } },
      { arrayValue: { stringValues: [] } },
    ])
  })

  it('returns a timestamptz in UTC without an offset', async () => {
    const sql = `SELECT '2024-03-10 06:49:00.120-05'::timestamptz, '2024-03-10 06:49:00'::timestamp`
    expect((await execute(sql)).records).toEqual([
      [{ stringValue: '2024-03-10 11:49:00.120' }, { stringValue: '2024-03-10 06:49:00' }],
    ])
  })

  it('returns integers as strings if longReturnType is STRING', async () => {
    const resultSetOptions = { longReturnType: 'STRING' } as const
    const { records } = await execute('SELECT 9007199254740993, 1::int2, 2::int4', { resultSetOptions })
    expect(records).toEqual([[{ stringValue: '9007199254740993' }, { stringValue: '1' }, { stringValue: '2' }]])
  })

  it('preserves spaces and escapes inside the strings of a JSON result', async () => {
    expect(await value(String.raw`SELECT '{ "a b": "c \" d\\", "e": 1 }'::json`)).toEqual({
      stringValue: String.raw`{"a b":"c \" d\\","e":1}`,
    })
  })

  const strings = (...stringValues: string[]) => ({ arrayValue: { stringValues } })
  it.each([
    ['inet', '10.1.2.3', { stringValue: '10.1.2.3' }],
    ['cidr', '10.0.0.0/8', { stringValue: '10.0.0.0/8' }],
    ['int4range', '[1,5]', { stringValue: '[1,6)' }],
    ['numrange', '[1.5,)', { stringValue: '[1.5,)' }],
    ['bit[]', '{1,0}', { arrayValue: { booleanValues: [true, false] } }],
    ['char(3)[]', '{a,abc}', strings('a  ', 'abc')],
    ['date[]', '{2027-01-02}', strings('2027-01-02')],
    ['json[]', String.raw`{1,"{\"a b\": [1, 2]}"}`, strings('1', '{"a b":[1,2]}')],
    ['jsonb[]', String.raw`{1,"{\"a b\": [1, 2]}"}`, strings('1', '{"a b":[1,2]}')],
    ['name[]', '{a,"b c"}', strings('a', 'b c')],
    ['time[]', '{10:00:00.12}', strings('10:00:00.120')],
    ['timestamp[]', '{"2027-01-02 10:00:00.12"}', strings('2027-01-02 10:00:00.120')],
    ['uuid[]', `{${ID}}`, strings(ID)],
  ])('returns a value of the type %s', async (type, text, expected) => {
    expect(await value(`SELECT CAST('${text}' AS ${type})`)).toEqual(expected)
  })

  it("returns a type with the name of pgvector's as a string", async () => {
    // The test server doesn't have the extension, so a composite type stands in for it.
    await execute('CREATE TYPE vector AS (x int, y int)')
    expect(await value('SELECT CAST(ROW(1, 2) AS vector)')).toEqual({ stringValue: '(1,2)' })
  })

  it('returns enums as strings', async () => {
    await execute(`CREATE TYPE mood AS ENUM ('calm', 'loud')`)
    expect(await value(`SELECT 'calm'::mood`)).toEqual({ stringValue: 'calm' })
  })

  it.each([
    `'x'::"char"`,
    `'int4'::regtype`,
    '1::money',
    `point '1,2'`,
    `interval '1 day'`,
    `'<a/>'::xml`,
    'ROW(1, 2)',
    `'empty'::daterange`,
    `'empty'::tsrange`,
    `'02:00:00:00:00:01'::macaddr`,
    'pg_sleep(0)',
  ])('rejects the unsupported result type of SELECT %s', async (expression) => {
    expect(await failure(execute(`SELECT ${expression}`))).toMatchObject({
      name: 'UnsupportedResultException',
      status: 400,
      message: expect.stringContaining('unsupported data type') as string,
    })
  })

  it('returns columnMetadata only if includeResultMetadata is set', async () => {
    await execute('CREATE TABLE described (id int PRIMARY KEY, big bigint, note text)')
    expect((await execute('SELECT * FROM described')).columnMetadata).toBeUndefined()

    const { columnMetadata } = await execute('SELECT id, big, note AS remark, 1 AS one FROM described', {
      includeResultMetadata: true,
    })
    expect(columnMetadata).toMatchObject([
      { name: 'id', label: 'id', typeName: 'int4', type: 4, nullable: 0, tableName: 'described', isSigned: true },
      { name: 'big', label: 'big', typeName: 'int8', type: -5, nullable: 1 },
      { name: 'remark', label: 'remark', typeName: 'text', type: 12, nullable: 1, isSigned: false },
      { name: 'one', label: 'one', typeName: 'int4', nullable: 2, tableName: '' },
    ])
  })

  it('returns formattedRecords instead of records and metadata if formatRecordsAs is JSON', async () => {
    const formatRecordsAs = 'JSON'
    const selected = await execute(
      `SELECT 9007199254740993 AS big, 'a"b' AS text, NULL AS nothing, ARRAY[1,2] AS list`,
      {
        formatRecordsAs,
        includeResultMetadata: true,
      },
    )

    expect(selected.formattedRecords).toBe(`[{"big":9007199254740993,"text":"a\\"b","nothing":null,"list":[1,2]}]`)
    expect(selected.records).toBeUndefined()
    expect(selected.columnMetadata).toBeUndefined()
  })
})

it('the local Data API rejects a batch statement with a trailing semicolon', async () => {
  expect((await failure(batch('SELECT 1; '))).name).toBe('ValidationException')
})
