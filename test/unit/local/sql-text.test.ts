import { describe, expect, it } from 'vitest'
import { bindParameters } from '../../../src/local/data-api/mysql/bind.js'
import { parseSqlText } from '../../../src/db/pg/sql-text.js'

describe('named parameters in the Data API emulator', () => {
  it.each([
    ['SELECT :a, :b_2', ['a', 'b_2']],
    ['SELECT :a + :a', ['a', 'a']],
    ['SELECT :a::uuid, x::text', ['a']],
    ['SELECT CAST(:a AS uuid)', ['a']],
    ['SELECT list[1:2], list[:from::int]', ['from']],
    ['SELECT f(name := :a)', ['a']],
    [':a', ['a']],
    ['', []],
  ])('%s has the parameters %j', (sql, names) => {
    const { pieces, names: found } = parseSqlText(sql)

    expect(found).toEqual(names)
    expect(pieces.reduce((text, piece, index) => `${text}:${found[index - 1] ?? ''}${piece}`)).toBe(sql)
  })

  it.each([
    `SELECT '12:30'`,
    `SELECT 'it''s :a'`,
    `SELECT E'\\':a'`,
    `SELECT E'\\\\' || 'x:y'`,
    `SELECT e'a''\\':b'`,
    `SELECT U&'\\0041:a'`,
    `SELECT "column :a"`,
    `SELECT 1 -- :a`,
    `SELECT 1 /* :a /* :b */ :c */`,
    `SELECT $$ :a $$`,
    `SELECT $body$ $$ :a $other$ :b $body$`,
    `SELECT $été$ :a $été$`,
    `SELECT payload::json`,
    `SELECT a::b::c`,
    `SELECT '$$', ':a', '$$'`,
  ])('%s has no parameters', (sql) => {
    expect(parseSqlText(sql)).toMatchObject({ names: [], pieces: [sql] })
  })

  it.each([
    [`SELECT type'x' || :a`, ['a']],
    [`SELECT 'a\\' || :a || '\\b'`, ['a']],
    [`SELECT column$1 || $q$ :x $q$ || :a`, ['a']],
    [`SELECT a$$b || :a`, ['a']],
    [`SELECT '/*' || :a -- '`, ['a']],
    [`SELECT 1 -- it's\n, :a`, ['a']],
    [`SELECT 1 /* ' */, :a`, ['a']],
    [`SELECT 1 - -:a`, ['a']],
    [`SELECT 4 / :a * 2`, ['a']],
  ])('%s has exactly the parameters %j', (sql, names) => {
    expect(parseSqlText(sql).names).toEqual(names)
  })

  it.each([`SELECT 'open :a`, `SELECT "open`, `SELECT $x$ :a`, `SELECT /* /* :a */`, `SELECT E'\\`])(
    'the unterminated SQL %s is parsed without throwing',
    (sql) => {
      expect(() => parseSqlText(sql)).not.toThrow()
    },
  )

  it('a parameter is found after 64 kB of escaped quotes', () => {
    const quoted = `SELECT E'${`\\'`.repeat(16_000)}', '${`''`.repeat(16_000)}', :a`

    expect(parseSqlText(quoted).names).toEqual(['a'])
  })
})

describe('SQL syntax checks in the Data API emulator', () => {
  it.each([
    ['SELECT $1', '$1'],
    ['SELECT a$1', undefined],
    [`SELECT '$1', "$2", $$ $3 $$ -- $4`, undefined],
  ])('the unquoted positional placeholder in %s is %s', (sql, placeholder) => {
    expect(parseSqlText(sql).strayPlaceholder).toBe(placeholder)
  })

  it.each([
    ['SELECT 1;', true],
    ['SELECT 1; -- end\n', true],
    ['SELECT 1', false],
    [`SELECT ';'`, false],
    ['SELECT 1 -- ;', false],
  ])('endsWithSemicolon for "%s" is %s', (sql, expected) => {
    expect(parseSqlText(sql).endsWithSemicolon).toBe(expected)
  })
})

describe('numbered parameters in the Data API emulator', () => {
  it.each([
    ['SELECT :1, :2::uuid LIMIT :10', ['1', '2', '10']],
    ['SELECT ARRAY[:1,:2]', ['1', '2']],
    ['SELECT list[1:2], list[i:2], list[f(i):2], list[:3] WHERE a=:2', ['2']],
  ])('%s has the parameters %j', (sql, names) => {
    expect(parseSqlText(sql, new Set(['1', '2', '10'])).names).toEqual(names)
  })

  it(':1 is replaced with its value on MySQL except inside a string literal', () => {
    expect(bindParameters("SELECT :1, '0:1'", [{ name: '1', value: { longValue: '7' } }]).text).toBe("SELECT 7, '0:1'")
  })
})
