// Builds the SQL of a plan's steps.
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import type { SqlComment, StatementStep } from './plans.js'

/** Matches a string literal or a space outside one. */
const STRING_OR_SPACE = /'[^']*'| /g

export const insertsRow = ({ verb }: StatementStep): boolean => verb.startsWith('INSERT') || verb === 'CALL'

export function buildStatement(
  { verb }: StatementStep,
  { engine, planId, mark, text }: { engine: EngineName; planId: number; mark: string; text: string },
): string {
  const isMysql = engine === 'mysql'
  const literal = `'${text.replaceAll("'", "''")}'`
  // The text is part of the statement but not of the stored mark.
  const values = `(${planId}, CONCAT('${mark}', LEFT(${literal}, 0)))`

  return {
    INSERT: `INSERT INTO marks VALUES ${values}`,
    'INSERT RETURNING': `INSERT INTO marks VALUES ${values}${isMysql ? '' : " RETURNING nextval('tickets') AS ticket"}`,
    CALL: `CALL add_mark${values}`,
    SET: isMysql ? `SET @tenant = ${literal}` : `SET LOCAL app.tenant = ${literal}`,
  }[verb]
}

export function addComment(sql: string, comment: SqlComment | undefined, engine: EngineName): string {
  if (comment === undefined) {
    return sql
  }

  const { text } = comment
  const lineMarker = engine === 'mysql' ? comment.marker : '--'
  const formatted = comment.marker === '/*' ? `/* ${text} */` : `${lineMarker} ${text}\n`

  switch (comment.position) {
    case 'before':
      return formatted + sql
    case 'after':
      return `${sql} ${formatted.trimEnd()}`
    case 'after the first word':
      return sql.replace(/ |$/, formatted)
    case 'between all words':
      return sql.replaceAll(STRING_OR_SPACE, (match) => (match === ' ' ? formatted : match))
  }
}
