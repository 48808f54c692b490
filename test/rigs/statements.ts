// Generates statements with SQL keywords in places where they have no meaning: parameters, identifiers, literals and
// comments. `test/db/updated-rows.test.ts` runs them.
import * as fc from 'fast-check'

export type Dialect = 'mysql' | 'postgres' | 'postgres-17'

export interface Statement {
  readonly sql: string
  readonly parameters: Readonly<Record<string, string>>
}

/** The `items` table has a text column for each keyword, in addition to `id` and `is_changed`. */
export const KEYWORDS = ['returning', 'update', 'insert', 'delete', 'merge', 'select', 'with', 'as'] as const

/** These keywords aren't reserved, so they're also valid unquoted identifiers. */
const UNRESERVED = { mysql: ['returning', 'merge'], postgres: ['update', 'insert', 'delete', 'merge'] }

/** Whitespace or a comment can appear between any two tokens. */
type Tokens = readonly string[]
type Part = fc.Arbitrary<Tokens>

/** Builds a part from a template. Its fixed text is split at the spaces. */
function sql(texts: TemplateStringsArray, ...parts: Part[]): Part {
  const split = (text: string): Tokens => text.split(/\s+/).filter((token) => token !== '')
  return fc.tuple(...parts).map((drawn) => texts.flatMap((text, index) => [...split(text), ...(drawn[index] ?? [])]))
}

const token = (text: fc.Arbitrary<string>): Part => text.map((value) => [value])
const optional = (part: Part): Part => fc.oneof({ withCrossShrink: true }, fc.constant([]), part)
const keyword = fc.constantFrom(...KEYWORDS)

/** Keywords mixed with characters that act as delimiters in other contexts. */
const prose = fc
  .array(fc.oneof(keyword, fc.constantFrom('(', ')', "'", '"', '`', '\\', '--', '#', '$$', ';', '/*', ':id')), {
    maxLength: 5,
  })
  .map((words) => words.join(' '))

const quoted = (text: string, quote: string): string => quote + text.replaceAll(quote, quote + quote) + quote
const escaped = (text: string, quote: string): string => quote + text.replaceAll(/['"\\]/g, '\\$&') + quote

function buildGaps(dialect: Dialect): fc.Arbitrary<string> {
  const flat = prose.map((text) => text.replaceAll('/*', ''))
  const dialectComments =
    dialect === 'mysql'
      ? [prose.map((text) => ` # ${text}\n`), prose.map((text) => ` /* ${text} */ `)]
      : [fc.tuple(flat, flat).map(([inner, outer]) => ` /* /* ${inner} */ ${outer} */ `)]
  const comment = fc.oneof(
    prose.map((text) => ` -- ${text}\n`),
    flat.map((text) => `/* ${text} */`),
    ...dialectComments,
  )
  return fc.oneof({ withCrossShrink: true }, { arbitrary: fc.constantFrom(' ', '\n'), weight: 4 }, comment)
}

function buildTokens(dialect: Dialect): Part {
  const isMysql = dialect === 'mysql'
  const quote = isMysql ? '`' : '"'
  const column = token(
    fc.oneof(
      fc.constantFrom(...UNRESERVED[isMysql ? 'mysql' : 'postgres']),
      keyword.map((word) => quoted(word, quote)),
    ),
  )
  const name = fc.oneof(column, token(prose.map((text) => quoted(`a ${text} z`, quote))))
  // After AS, PostgreSQL accepts any keyword as a column alias.
  const label = isMysql ? name : fc.oneof(name, token(keyword))

  const literals = isMysql
    ? [prose.map((text) => escaped(text, "'")), prose.map((text) => escaped(text, '"'))]
    : [
        prose.map((text) => quoted(text, "'")),
        prose.map((text) => `E${escaped(text, "'")}`),
        prose.map((text) => `$a$${text}$a$`),
      ]
  const constant = token(
    fc.oneof(
      keyword.map((word) => `:${word}`),
      fc.oneof(...literals),
    ),
  )

  const value = fc.oneof(constant, column, sql`( ${constant} )`, sql`( SELECT ${constant} AS ${label} )`)
  const where = sql`WHERE id <= ${token(fc.constantFrom('2', '1', '0'))} ${optional(sql`AND ${value} IS NOT NULL`)}`
  const returning = isMysql ? sql`` : optional(sql`RETURNING ${value} ${optional(sql`AS ${label}`)}`)

  const query = sql`SELECT ${value} AS ${label} ${optional(sql`, ${value} AS ${label}`)} FROM items ${where}`
  const select = fc.oneof(sql`${query} ${optional(sql`FOR UPDATE`)}`, sql`( ${query} )`)
  const update = sql`UPDATE items ${optional(sql`AS ${name}`)} SET is_changed = 1 , ${column} = ${value} ${where} ${returning}`
  const remove = sql`DELETE FROM items ${where} ${returning}`
  const insert = sql`INSERT INTO items ( id , is_changed , ${column} ) SELECT id + 10 , 1 , ${value} FROM items ${where} ${returning}`
  const merge = sql`MERGE INTO items USING ( SELECT 1 AS one ) AS source ON id = one
    WHEN MATCHED THEN UPDATE SET is_changed = 1 , ${column} = ${value} ${returning}`

  const common = [sql`WITH ${name} ${optional(sql`( ${name} )`)} AS ( SELECT ${constant} AS ${label} )`]
  if (!isMysql) {
    common.push(
      sql`WITH first AS MATERIALIZED ( SELECT 1 ) , ${name} AS ( DELETE FROM items WHERE id < 0 RETURNING ${value} )`,
    )
  }
  const recursive = sql`WITH RECURSIVE tree ( n ) AS ( SELECT 1 UNION ALL SELECT n FROM tree WHERE n < 0 )
    ${fc.oneof(sql`SEARCH DEPTH FIRST BY n SET ${name}`, sql`CYCLE n SET is_cycle USING ${name}`)}`

  // MySQL has no WITH before INSERT, and PostgreSQL no WITH RECURSIVE before MERGE.
  const kinds = [
    insert,
    sql`${optional(fc.oneof(...common))} ${fc.oneof(update, remove, select, ...(isMysql ? [] : [insert]))}`,
  ]
  if (dialect === 'postgres-17') {
    kinds.push(fc.oneof(merge, sql`${recursive} ${fc.oneof(update, select)}`))
  }
  return fc.oneof(...kinds.map((arbitrary, index) => ({ arbitrary, weight: index === 1 ? 6 : 1 })))
}

/** Each statement reads or changes up to two rows of `items`, and sets `is_changed` in those that it writes. */
export function statements(dialect: Dialect): fc.Arbitrary<Statement> {
  const gaps = fc.array(buildGaps(dialect), { maxLength: 40, size: 'max' })
  return fc.tuple(buildTokens(dialect), gaps, fc.boolean()).map(([tokens, between, isLowerCase]) => {
    const text = [...tokens, ''].map((word, index) => (between[index] ?? ' ') + word).join('')
    const names = tokens.filter((word) => word.startsWith(':')).map((word) => word.slice(1))
    return {
      sql: (isLowerCase ? text.toLowerCase() : text).trim(),
      parameters: Object.fromEntries(names.map((name) => [name, name])),
    }
  })
}
