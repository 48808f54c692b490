// Comments and keywords in strings must not change what the Data API client infers from a statement.
import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { logEvents } from '../../../src/core/model/run-log.js'
import { CallbackRun } from '../../../src/db/data-api/callback-run.js'
import { RestartTracker } from '../../../src/db/data-api/restarts.js'
import { readSql, type Dialect } from '../../../src/db/data-api/sql-code.js'
import * as kind from '../../../src/db/data-api/statement-kind.js'
import { endsWithSemicolon, parseSqlText } from '../../../src/db/mysql2/sql-text.js'

const KEYWORDS = 'conflict, select (autocommit); concurrently returning commit'
const commentText = fc
  .array(fc.constantFrom(...KEYWORDS.split(' '), "it's", '"', '`', '$$', '\\', '#', '--', ':id', '\u2028', '7', '8'))
  .map((words) => words.join(' '))

const COMMENT_STYLES: Record<Dialect, ((text: string) => string)[]> = {
  postgres: [
    (text) => `/*${text}*/`,
    (text) => `/* a /* ${text} */ b */`,
    (text) => `--${text}\n`,
    (text) => `-- ${text}\r\n`,
  ],
  mysql: [(text) => `/*${text}*/`, (text) => `/* a /* ${text} */`, (text) => `#${text}\n`, (text) => `--\t${text}\r\n`],
}

/** Generates the statement with comments before, after and instead of its spaces. */
function withComments(sql: string, dialect: Dialect): fc.Arbitrary<string> {
  const comment = fc.tuple(fc.constantFrom(...COMMENT_STYLES[dialect]), commentText).map(([style, text]) => style(text))
  const gap = fc.oneof(fc.constant(' '), comment)
  return fc.tuple(gap, ...sql.split(' ').flatMap((word) => [fc.constant(word), gap])).map((parts) => parts.join(''))
}

/** Judges a rerun without events. Its statement returns a different value than in the first run. */
function judgeRerun(dialect: Dialect, firstSql: string, secondSql = firstSql) {
  const runs: CallbackRun[] = []
  for (const [index, sql] of [firstSql, secondSql].entries()) {
    const tx = {}
    const run = new CallbackRun(tx, [...runs])
    run.noteResult({ sql, repeatable: false }, { rows: [{ n: index }], updatedRows: 1, repeated: false })
    logEvents(tx, 1 - index)
    runs.push(run)
  }

  if (runs[1]!.findRunWithLostEvents(dialect) !== undefined) {
    return 'stopped'
  }
  return runs[1]!.mightHaveLostEvents(dialect) ? 'warned' : 'allowed'
}

function classify(sql: string, dialect: Dialect) {
  const restarts = new RestartTracker()
  restarts.noteStatement(sql, kind.findTransactionControl(sql), dialect)
  return {
    control: kind.findTransactionControl(sql),
    isChained: kind.isChained(sql),
    mightUseSavepoints: kind.mightUseSavepoints(sql),
    mightCommitInParts: kind.mightCommitInParts(sql, dialect),
    affectsOnlySession: kind.affectsOnlySession(sql, dialect),
    retryRisk: restarts.retryRisk,
  }
}

describe('a rerun without its events', () => {
  it.each<[Dialect, string, string]>([
    ['postgres', "SELECT nextval ( 'ids' ) AS n", 'stopped'],
    ['postgres', 'INSERT INTO t VALUES ( 1 ) RETURNING n', 'stopped'],
    ['postgres', 'INSERT INTO t VALUES ( ARRAY( SELECT jsonb_array_elements_text(:ids) ) ) RETURNING n', 'stopped'],
    ['postgres', 'INSERT INTO t VALUES ( 5 # 3 ) ON CONFLICT DO NOTHING RETURNING n', 'warned'],
    ['postgres', "INSERT INTO t VALUES ( '\\' ) ON CONFLICT DO NOTHING RETURNING n", 'warned'],
    ['postgres', "INSERT INTO t VALUES ( '--' , $$/*$$ , ( SELECT 1 ) ) RETURNING n", 'warned'],
    ['postgres', "SELECT nextval( 'ids' ) , n FROM t", 'warned'],
    ['mysql', 'SELECT LAST_INSERT_ID ( ) AS n', 'stopped'],
    ['mysql', 'SELECT LAST_INSERT_ID()--1 , n FROM t', 'warned'],
    ['mysql', "SELECT LAST_INSERT_ID() + '\\'#' , n FROM t", 'warned'],
    ['mysql', 'SELECT LAST_INSERT_ID() /*!,n*/ FROM t', 'warned'],
  ])('on %s, %s is %s regardless of its comments', (dialect, sql, outcome) => {
    const commented = withComments(sql, dialect)

    expect(judgeRerun(dialect, sql)).toBe(outcome)
    fc.assert(
      fc.property(commented, commented, (firstSql, secondSql) => {
        expect(judgeRerun(dialect, firstSql, secondSql)).toBe(outcome)
      }),
    )
  })

  it.each<[Dialect, string]>([
    ['postgres', `INSERT INTO t VALUES ('it''s ${KEYWORDS}') RETURNING n`],
    ['postgres', `INSERT INTO t VALUES (E'it\\'s ${KEYWORDS}') RETURNING n`],
    ['postgres', `INSERT INTO t VALUES ($$${KEYWORDS}$$, $a$ $$ ${KEYWORDS}$a$) RETURNING n`],
    ['postgres', "SELECT nextval('a,b') AS n"],
    ['postgres', "-- ends at a carriage return\rSELECT nextval('a,b') AS n"],
    ['mysql', `SELECT LAST_INSERT_ID() AS "a\\",b"`],
  ])('on %s, %s is stopped despite its strings', (dialect, sql) => {
    expect(judgeRerun(dialect, sql)).toBe('stopped')
  })

  it.each<[Dialect, string]>([
    ['postgres', "INSERT INTO t VALUES ('/* ? */')"],
    ['postgres', 'INSERT INTO t VALUES ($$ -- ? $$)'],
    ['postgres', 'INSERT INTO t VALUES (5 # ?)'],
    ['mysql', 'INSERT INTO t VALUES ("# ?")'],
    ['mysql', 'INSERT INTO t VALUES (5--?)'],
    ['mysql', 'INSERT INTO t VALUES (/*! ? */)'],
  ])('on %s, %s is allowed if the runs send different values', (dialect, sql) => {
    expect(judgeRerun(dialect, sql.replace('?', '1'), sql.replace('?', '2'))).toBe('allowed')
  })
})

describe.each<Dialect>(['postgres', 'mysql'])('on %s', (dialect) => {
  it.each([
    'START TRANSACTION',
    'COMMIT',
    'ROLLBACK WORK AND CHAIN',
    'ROLLBACK WORK TO part',
    'SAVEPOINT part',
    'CALL save()',
    'CREATE TEMPORARY TABLE t (n int)',
    'CREATE INDEX CONCURRENTLY i ON t (n)',
    'SET autocommit = 1',
    'SET tenant = 1 ;',
    'SET @id = save()',
    'UPDATE t SET n = 1',
  ])("comments don't change the effect of %s on its transaction", (sql) => {
    fc.assert(
      fc.property(withComments(sql, dialect), (commentedSql) => {
        expect(classify(commentedSql, dialect)).toEqual(classify(sql, dialect))
      }),
    )
  })

  it.each(["SET note = '?'", "UPDATE t SET note = '?'"])("keywords in the string of %s don't count", (sql) => {
    expect(classify(sql.replace('?', KEYWORDS), dialect)).toEqual(classify(sql, dialect))
  })
})

it.each([
  ['SELECT 1 /* concurrently */', false],
  ['# concurrently\nSELECT 1', false],
  ['--concurrently\nSELECT 1', false],
  ["CREATE INDEX --it's\nCONCURRENTLY i ON t (n) --it's", true],
  ['/*! CALL */ save()', true],
])('if the engine is unknown, whether %j might commit in parts is %s', (sql, expected) => {
  expect(kind.mightCommitInParts(sql, undefined)).toBe(expected)
})

it("a statement far over the Data API's size limit is classified so that the service can reject it", () => {
  expect(kind.findTransactionControl(`SELECT '${'x'.repeat(9_000_000)}' /* comment */`)).toBeUndefined()
})

describe("MySQL's two dashes", () => {
  it.each([
    ['SELECT n--2, :a', ['a']],
    ['SELECT n--:a', ['a']],
    ['SELECT n--é, :a', ['a']],
    ['SELECT n--- :a\n:b', ['b']],
    ['SELECT n -- :a\n, :b', ['b']],
    ['SELECT n --\t:a\n, :b', ['b']],
    ['SELECT n --\n, :b', ['b']],
  ])('leave %j with the parameters %j', (sql, names) => {
    expect(parseSqlText(sql).names).toEqual(names)
  })

  it.each(['SELECT n--2;', 'SELECT n; --'])("don't hide the final semicolon of %j", (sql) => {
    expect(endsWithSemicolon(sql)).toBe(true)
  })
})

it('tokenizes a statement once for consecutive checks', () => {
  const reading = readSql('SELECT 1 # 2', 'postgres')

  expect(readSql('SELECT 1 # 2', 'mysql').text).toBe('SELECT 1')
  expect(readSql('SELECT 1 # 2', 'postgres')).toBe(reading)
})
