import type { SqlRow, SqlValue } from '../../core/ports/index.js'

type Fields = readonly { readonly name?: string }[]

/**
 * Returns a library's result as plain rows, whatever its options did to them. A row that is still unreadable lacks the column
 * that its reader asks for, so the reader throws.
 */
export function rowsOf(answer: unknown): readonly SqlRow[] {
  // A library returns the rows, an object that holds them, or a pair of the rows and their column metadata.
  const [rows, fields] = !Array.isArray(answer)
    ? [(answer as { readonly rows?: unknown } | undefined)?.rows, (answer as { readonly fields?: unknown } | undefined)?.fields]
    : Array.isArray(answer[0]) && answer[0].every(isContainer)
      ? (answer as readonly unknown[])
      : [answer]
  return Array.isArray(rows) ? rows.map((row) => Object.fromEntries(columnsOf(row, fields as Fields | undefined))) : []
}

/**
 * A row is an array, an object, or an object with one object for each table. Each of our columns has a lower-case name of one
 * word, so that it can be found after a plugin has changed its case or prefixed it with its table.
 */
function columnsOf(row: unknown, fields: Fields | undefined): (readonly [string, SqlValue])[] {
  return Object.entries(row ?? {}).flatMap(([key, value], index) => {
    if (isContainer(value)) return columnsOf(value, fields)
    const name = (Array.isArray(row) ? fields?.[index]?.name : undefined) ?? key
    const plain = ArrayBuffer.isView(value) ? new TextDecoder().decode(value as Uint8Array) : (value as SqlValue)
    return [[name.toLowerCase().replace(/.*[^a-z\d]/, ''), plain] as const]
  })
}

const isContainer = (value: unknown): boolean => typeof value === 'object' && value !== null && !ArrayBuffer.isView(value)
