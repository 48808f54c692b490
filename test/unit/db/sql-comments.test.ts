// Comments and keywords in strings must not change what the Data API client infers from a statement.
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { Dialect } from '../../../src/db/data-api/sql-code.js'
import * as kind from '../../../src/db/data-api/statement-kind.js'
import { endsWithSemicolon, parseSqlText } from '../../../src/db/mysql2/sql-text.js'

const KEYWORDS = 'savepoint, select (autocommit = 1); concurrently returning commit'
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

const classify = (sql: string, dialect: Dialect) => ({
  controlsTransaction: kind.controlsTransaction(sql),
  commitsOnMysql: dialect === 'mysql' && kind.commitsOnMysql(sql),
  setsSavepoint: kind.setsSavepoint(sql),
  undoesChanges: kind.undoesChanges(sql),
  mightUseSavepoints: kind.mightUseSavepoints(sql),
  mightCommitInParts: kind.mightCommitInParts(sql, dialect),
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
  ])("comments don't change the effect of %s on its transaction", async (sql) => {
    await fc.assert(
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
  expect(kind.controlsTransaction(`SELECT '${'x'.repeat(9_000_000)}' /* comment */`)).toBe(false)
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
