// Finds the defaults that a BEFORE INSERT trigger breaks. If a table has such a trigger, even an empty one, MySQL computes the
// defaults before it has filled in the row, so one that reads another column sees only that column's own default.

/** Matches a string, or captures a name. After a value or AS, a word without quotes is a unit or a type. */
const token = /'(?:[^'\\]|\\.)*'|([`"]).+?\1|(?<![\w$]|(?:[\d)']|\bas) )[\w$]+(?![\w$(])/gs

/**
 * Returns the columns whose default reads another column.
 *
 * @param defaults - each column's expression, as `information_schema` has it, with a backslash before each quote and backslash
 */
export function findDependentDefaults(defaults: Readonly<Record<string, string>>, columns: readonly string[]): readonly string[] {
  // Names lack their quotes if the table was created with `sql_quote_show_create = 0`.
  const readsColumn = (sql: string): boolean =>
    (sql.replaceAll(/\\(.)/gs, '$1').match(token) ?? []).some((one) => /^[`"]/.test(one) || columns.includes(one))
  return Object.entries(defaults).flatMap(([column, sql]) => (readsColumn(sql) ? [column] : []))
}
