// Reads and repairs a routine's `search_path` setting.
import { quotedIdentifier, quotedSchema } from './sql-name.js'

/** Returns the search path's value in `Definitions`, given its entry in `proconfig` or an empty string. */
export function classifySearchPath(setting: string, schema: string): string {
  if (setting === '') {
    return 'inherited'
  }

  // PostgreSQL searches pg_catalog first by default, so listing it first changes nothing.
  const first = parseSearchPath(setting).find((name) => name !== 'pg_catalog')
  return first === schema ? 'outbox' : setting
}

/** Returns the `ALTER FUNCTION` clause that makes a routine find the outbox's objects first. */
export function buildSearchPathFix(setting: string, schema: string, isInherited: boolean): string {
  const outbox = quotedSchema(schema)
  const names = parseSearchPath(setting)
  if (!names.includes(schema)) {
    return isInherited ? 'RESET search_path' : `SET search_path = ${outbox}, pg_temp`
  }

  // The routine can work with this path, so a DBA's trigger might rely on its other schemas.
  const others = names.filter((name) => name !== schema)
  // Unless it's listed, the caller's temporary schema is searched first and can shadow the outbox's tables.
  if (!others.includes('pg_temp')) {
    others.push('pg_temp')
  }

  const position = others[0] === 'pg_catalog' ? 1 : 0
  return `SET search_path = ${others.map(formatName).toSpliced(position, 0, outbox).join(', ')}`
}

const formatName = (name: string): string =>
  /^(public|pg_catalog|pg_temp)$/.test(name) ? name : quotedIdentifier(name)

/** Follows PostgreSQL's rules for identifiers. Omits the empty name that `SET search_path = ''` stores. */
function parseSearchPath(setting: string): readonly string[] {
  const identifiers = setting.slice('search_path='.length).match(/"(?:[^"]|"")*"|[^ \t\r\n\f,]+/g) ?? []
  return identifiers.map(parseIdentifier).filter((name) => name !== '')
}

function parseIdentifier(identifier: string): string {
  if (identifier.startsWith('"')) {
    return identifier.slice(1, -1).replaceAll('""', '"')
  }
  return identifier.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase())
}
