// A service that lacks a permission is told the statement that grants it.
import { deadlineAfter } from '../../core/model/deadline.js'
import { SqlError } from '../../core/model/errors.js'
import type { ExplainFailure } from './connection.js'

const LOOKUP_MS = 1_000
const GENERAL_ADVICE = /grant it the outbox role for this operation.*$/

const DENIED_ON_POSTGRES = /permission denied for (table|view|sequence|schema) ([^;]+);/
const DENIED_ON_MYSQL = /: (SELECT|INSERT|UPDATE|DELETE|execute)\b[\w ]* command denied .* (table|routine) '([^']+)';/

/** The login of a `DataApiUser` is named after its role, to which the privileges belong. Any other user is its own grantee. */
const granteeSql = {
  postgres: `
    SELECT quote_ident(COALESCE(min(CAST(rolname AS text)), CAST(current_user AS text))) AS grantee,
      EXISTS (
        SELECT FROM pg_class events, pg_namespace home, pg_roles writer
        WHERE events.relname = 'events' AND home.oid = events.relnamespace AND writer.rolname = 'outbox_writer'
          AND :unnamed IN ('schema ' || home.nspname, 'table events')
          AND has_any_column_privilege(writer.oid, events.oid, 'INSERT')
          AND NOT pg_has_role(writer.oid, 'USAGE')
      ) AS lacks_writer
    FROM pg_roles
    WHERE pg_has_role(oid, 'MEMBER')
      AND rolname <> current_user
      AND CAST(current_user AS text) = left(rolname, 23) || substring(current_user FROM '_[0-9a-f]{8}$')`,
  mysql: `
    SELECT COALESCE(
      (SELECT QUOTE(MIN(role_name)) FROM information_schema.enabled_roles
       WHERE LOCATE(CONCAT(LEFT(role_name, 23), '_'), CURRENT_USER()) = 1),
      CONCAT('''', REPLACE(CURRENT_USER(), '@', '''@'''), '''')
    ) AS grantee`,
}

export const addMissingGrant: ExplainFailure = async (error, sql, connection) => {
  if (!(error instanceof SqlError) || !GENERAL_ADVICE.test(error.message) || sql.includes(' AS grantee')) return
  const guessed = missingGrant(error.message, sql, connection.database)
  // A service's trigger may write the event. On MySQL, it would do so with the privileges of its definer.
  const [, kind, name] = DENIED_ON_POSTGRES.exec(error.message) ?? []
  const unnamed = name === undefined || sql.split(/\W+/).includes(name) ? '' : `${kind} ${name}`
  if (guessed === undefined && unnamed === '') return
  const lookUp =
    error.errorNumber === undefined ? { sql: granteeSql.postgres, parameters: { unnamed } } : { sql: granteeSql.mysql }
  const policy = { retryOn: [], deadline: deadlineAfter(connection.clock, LOOKUP_MS) }
  const found = (await connection.execute({ ...lookUp, repeatable: true }, policy).catch(() => undefined))?.rows[0]
  const grant = found?.['lacks_writer'] === true ? 'outbox_writer' : guessed
  if (grant === undefined) return
  error.message = error.message.replace(GENERAL_ADVICE, () => `run GRANT ${grant} TO ${found?.['grantee'] ?? '<its role>'}`)
}

/** Returns what stands between GRANT and TO, or undefined if the message and the statement do not show it. */
function missingGrant(message: string, sql: string, database: string): string | undefined {
  if (/\.(write_events\(|events \(id, event_type)/.test(sql)) return 'outbox_writer'
  const [inbox] = /["`]\w+["`]\.inbox(_events)?\b/.exec(sql) ?? []
  // The outbox's other objects are granted through its roles.
  if (inbox === undefined && /\boutbox["`]?\./.test(sql)) return undefined

  const [, privilege, kindOnMysql, nameOnMysql] = DENIED_ON_MYSQL.exec(message) ?? []
  const [, kind = kindOnMysql, name = nameOnMysql] = DENIED_ON_POSTGRES.exec(message) ?? []
  if (name === undefined || kind === 'routine' || !/^\w+$/.test(name)) return undefined
  if (kind === 'schema' || kind === 'sequence') return `USAGE ON ${kind.toUpperCase()} "${name}"`
  if (inbox !== undefined) return `SELECT, INSERT, DELETE ON ${inbox}`
  const table = `((?:[\\w"\`]+\\.)?["\`]?\\b${name}\\b["\`]?)`
  const after = (keywords: string) => new RegExp(`\\b(?:${keywords})\\s+${table}`, 'i').exec(sql)?.[1]
  // A table that the statement does not name is reached through a view or a trigger.
  const written = after('INTO|UPDATE|FROM|JOIN|USING')
  if (written === undefined) return undefined
  const inserts = after('INSERT\\s+(?:IGNORE\\s+)?INTO') !== undefined
  const needed = {
    SELECT: !inserts || /\b(RETURNING|ON\s+CONFLICT\s*\()/i.test(sql),
    INSERT: inserts,
    UPDATE: after('UPDATE') !== undefined || /\b(FOR|DO|KEY)\s+(UPDATE|SHARE)\b/i.test(sql),
    DELETE: after('DELETE\\s+FROM') !== undefined,
  }
  const privileges = Object.entries(needed).flatMap(([one, isNeeded]) => (isNeeded || one === privilege ? [one] : []))
  const home = privilege === undefined || written.includes('.') ? '' : `\`${database}\`.`
  return `${privileges.join(', ')} ON ${home}${written}`
}
