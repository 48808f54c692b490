import { printable } from '../../platform/escape.js'
import { fitsWidth, wrapProse } from './wrap.js'

/** Defines one column of a text table. */
export interface Column<Row> {
  readonly title: string
  readonly value: (row: Row) => string
  /** The default is `left`. */
  readonly align?: 'left' | 'right'
}

/**
 * Formats an aligned table with a header row. Control characters are escaped so that values cannot corrupt the
 * table or the terminal.
 *
 * @example
 * tableLines([{ title: 'NAME', value: (row) => row.name }], [{ name: 'orders' }]) // ['NAME', 'orders']
 */
export function tableLines<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): string[] {
  const cells = [
    columns.map(({ title }) => printable(title)),
    ...rows.map((row) => columns.map(({ value }) => printable(value(row)))),
  ]
  const widths = columns.map((_, index) => cells.reduce((width, line) => Math.max(width, line[index]?.length ?? 0), 0))

  return cells.map((line) =>
    line
      .map((cell, index) => {
        const width = widths[index] ?? 0
        return columns[index]?.align === 'right' ? cell.padStart(width) : cell.padEnd(width)
      })
      .join('  ')
      .trimEnd(),
  )
}

/** Formats a table whose last column is prose. If the table exceeds `width`, the prose goes below each row. */
export function proseTableLines<Row>(columns: readonly Column<Row>[], rows: readonly Row[], width?: number): string[] {
  const table = tableLines(columns, rows)
  if (fitsWidth(table, width)) {
    return table
  }

  const [header = '', ...rowLines] = tableLines(columns.slice(0, -1), rows)
  const notes = rows.map((row) => printable(columns.at(-1)?.value(row) ?? ''))
  const body = rowLines.flatMap((line, index) => {
    const note = notes[index]
    return note ? [line, ...wrapProse(note, width, '  ')] : [line]
  })
  return [header, ...body]
}

/**
 * Formats `name  value` lines with the values aligned. Names are escaped like values because they may be stored text.
 *
 * @param width - the column to wrap at. Specify it only if the values are prose.
 */
export function fieldLines(fields: readonly (readonly [name: string, value: string])[], width?: number): string[] {
  const nameWidth = Math.max(0, ...fields.map(([name]) => printable(name).length))
  return fields
    .flatMap(([name, value]) => wrapProse(printable(value), width, `${printable(name).padEnd(nameWidth)}  `))
    .map((line) => line.trimEnd())
}

/** Formats a schema and its database. The database may be empty on MySQL, where a schema is a database. */
export function formatSchemaLocation(schema: string, database: string): string {
  return database === '' ? `schema "${schema}"` : `schema "${schema}" of database "${database}"`
}
