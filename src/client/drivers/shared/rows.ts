import type { SqlRow, SqlValue } from '../../../core/ports/index.js'

type Fields = readonly { readonly name?: string }[]

/**
 * Normalizes a query result to plain rows, regardless of the library's options. If the format isn't recognized, the
 * expected column will be missing and reading it will throw.
 */
export function toRows(result: unknown): readonly SqlRow[] {
  const [rows, fields] = splitResult(result)
  if (!Array.isArray(rows)) {
    return []
  }
  return rows.map((row) => Object.fromEntries(listColumns(row, fields as Fields | undefined)))
}

/** Returns the rows and their column metadata. A library returns this pair, an object with both, or only the rows. */
function splitResult(result: unknown): readonly unknown[] {
  if (!Array.isArray(result)) {
    const wrapper = result as { readonly rows?: unknown; readonly fields?: unknown } | undefined
    return [wrapper?.rows, wrapper?.fields]
  }

  const isPair = Array.isArray(result[0]) && result[0].every(isContainer)
  return isPair ? (result as readonly unknown[]) : [result]
}

/**
 * Handles rows as arrays, objects or objects nested by table. Our column names are single lowercase words so that we
 * can still find them after a plugin changes their case or adds a table prefix.
 */
function listColumns(row: unknown, fields: Fields | undefined): (readonly [string, SqlValue])[] {
  return Object.entries(row ?? {}).flatMap(([key, value], index) => {
    if (isContainer(value)) {
      return listColumns(value, fields)
    }

    const name = (Array.isArray(row) ? fields?.[index]?.name : undefined) ?? key
    const plain = ArrayBuffer.isView(value) ? new TextDecoder().decode(value as Uint8Array) : (value as SqlValue)
    return [[name.toLowerCase().replace(/.*[^a-z\d]/, ''), plain] as const]
  })
}

const isContainer = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && !ArrayBuffer.isView(value)
