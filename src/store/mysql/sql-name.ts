import { mysqlRoutines } from '../shared/generated.js'
import { requireSchema } from '../shared/schema-name.js'

/** Quotes a schema name, which may be a reserved word. Throws `ConfigurationError` if it is invalid. */
export const quotedSchema = (schema: string): string => `\`${requireSchema(schema)}\``

/** The plain name of a routine, which is also that of its file in `functions/`. */
export type RoutineName = keyof typeof mysqlRoutines

/** Returns the qualified name under which this release installs a routine. */
export const routine = (schema: string, name: RoutineName): string => `${quotedSchema(schema)}.${mysqlRoutines[name]}`

export const executePrepared: readonly string[] = ['PREPARE outbox_statement FROM @outbox_sql', 'EXECUTE outbox_statement']

/** Outside a routine, MySQL has no `IF` statement. */
export function runIf(condition: string, sql: string, otherwise = 'DO 0'): readonly string[] {
  const literal = (text: string): string => `'${text.replaceAll(/[\\']/g, '$&$&')}'`
  return [`SET @outbox_sql = IF(${condition},\n  ${literal(sql)},\n  ${literal(otherwise)})`, ...executePrepared]
}
