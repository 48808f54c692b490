// Generates the triggers on an adopted table. The generated functions run with the privileges of the service, and name nothing in
// the outbox's schema. They leave the mapped row in a setting for functions/adoption/forward_row.sql, the next trigger.
import {
  ALSO_FAILED,
  MAPPING_FAILED,
  shortHash,
  sourceOf,
  storedName,
  triggerPrefix,
  type Adoption,
  type AdoptionEngine,
  type MarkAssignment,
  type MarkGuard,
  type TableName,
} from '../../shared/adoption-port.js'
import { quotedIdentifier, quotedSchema } from '../sql-name.js'
import { asText, exactSettings, quotedTable, quoteText } from './values.js'

/** These errors are not about the row, and the service must see them. */
const PASS_ON = 'WHEN transaction_rollback OR lock_not_available OR insufficient_resources OR operator_intervention THEN RAISE;'

/** PostgreSQL fires triggers in the order of their names. */
function namesOf(schema: string, table: TableName): { readonly map: string; readonly send: string; readonly mark: string } {
  const prefix = triggerPrefix(schema, table)
  return { map: `${prefix}1_map`, send: `${prefix}2_send`, mark: `${prefix}mark` }
}

export const triggerNames: AdoptionEngine['triggerNames'] = (schema, table, _revision, isMarked) => {
  const { map, send, mark } = namesOf(schema, table)
  return [map, send, ...(isMarked ? [mark] : [])]
}

export const searchPathOf = (schemas: readonly string[]): string => [...schemas.map(quotedIdentifier), 'pg_temp'].join(', ')

function triggerFunction({ schema, table }: Adoption, name: string, body: string): string {
  const quote = body.includes('$outbox$') ? `$outbox_${shortHash(body)}$` : '$outbox$'
  const settings = Object.entries({ search_path: searchPathOf(table.searchPath), ...exactSettings })
  return `CREATE OR REPLACE FUNCTION ${quotedSchema(schema)}.${name}()
RETURNS trigger
LANGUAGE plpgsql
${settings.map(([setting, value]) => `SET ${setting} = ${value}`).join('\n')}
AS ${quote}
#variable_conflict use_column
${body}
${quote}`
}

/**
 * The blocks that catch errors write nothing, so their subtransactions get no ids. The second attempt finds the fields at fault. It
 * plans each expression anew, which also serves a session whose plan is older than a column's type.
 */
export function mapFunction(adoption: Adoption, state: 'moving' | 'forwarding'): string {
  const { schema, table, fields } = adoption
  const values = fields.map(({ field, kind, sql }) => ({ name: storedName(field), sql: asText(field, kind, sql) }))
  const alias = quotedIdentifier(table.name)
  const body = `DECLARE
  outbox_fields json;
  outbox_found jsonb := '{}';
  outbox_field record;
  outbox_text text;
  outbox_last_value bigint;
BEGIN
  BEGIN
    outbox_last_value := lastval();
  EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN NULL;
  END;

  BEGIN
    SELECT json_build_object(
      ${values.map(({ name, sql }) => `'${name}', ${sql}`).join(',\n      ')}
    )
    INTO outbox_fields
    FROM (SELECT NEW.*) AS ${alias};
  EXCEPTION
    ${PASS_ON}
    WHEN OTHERS THEN
      FOR outbox_field IN VALUES
        ${values.map(({ name, sql }) => `('${name}', ${quoteText(sql)})`).join(',\n        ')}
      LOOP
        BEGIN
          EXECUTE 'SELECT ' || outbox_field.column2 || ${quoteText(` FROM (SELECT ($1).*) AS ${alias}`)} INTO outbox_text USING NEW;
          outbox_found := outbox_found || jsonb_build_object(outbox_field.column1, outbox_text);
        EXCEPTION
          ${PASS_ON}
          WHEN OTHERS THEN
            outbox_found := outbox_found || jsonb_build_object(
              'reason', COALESCE(
                (outbox_found ->> 'reason') || '${ALSO_FAILED}' || outbox_field.column1,
                outbox_field.column1 || '${MAPPING_FAILED}'
              ),
              'source_row', CAST(to_json(NEW) AS text)
            );
        END;
      END LOOP;
      outbox_fields := outbox_found;
  END;

  outbox_text := json_build_object('fields', outbox_fields, 'is_moving', ${state === 'moving'}, 'last_value', outbox_last_value);
  outbox_text := set_config('outbox.adopted_row', outbox_text, true);
  RETURN NULL;
END`
  return triggerFunction(adoption, namesOf(schema, table).map, body)
}

/** A row that cannot be marked is stored as the service wrote it. PostgreSQL computes generated columns again. */
function markFunction(adoption: Adoption): string {
  const { schema, table, mark, generated, markConstraints } = adoption
  const rowOf = (record: string): string => `FROM (SELECT ${record}.*) AS ${quotedIdentifier(table.name)}`
  const targetOf = ({ target }: MarkAssignment): string => `outbox_marked.${quotedIdentifier(target.name)}`
  const assign = (assignments: readonly MarkAssignment[], record: string): string =>
    `SELECT ${assignments.map(({ sql }) => `(${sql})`).join(', ')}
  INTO ${assignments.map(targetOf).join(', ')}
  ${rowOf(record)};`
  const violationOf = ({ sql, entry }: MarkGuard): string => {
    const changes = entry.map(
      (one) => `(SELECT ${one} ${rowOf('outbox_marked')}) IS DISTINCT FROM (SELECT ${one} ${rowOf('NEW')})`,
    )
    return `(SELECT (${sql}) IS FALSE ${rowOf('outbox_marked')})${entry.length > 0 ? ` AND (${changes.join(' OR ')})` : ''}`
  }
  const violations = [
    ...[...mark, ...generated].filter(({ target }) => !target.isNullable).map((assignment) => `${targetOf(assignment)} IS NULL`),
    ...markConstraints.flatMap(({ guard }) => (guard ? [violationOf(guard)] : [])),
  ]
  const statements = [
    assign(mark, 'NEW'),
    ...(generated.length > 0 ? [assign(generated, 'outbox_marked')] : []),
    ...violations.map((sql) => `IF ${sql} THEN RETURN NEW; END IF;`),
  ]
  const body = `DECLARE
  outbox_marked record := NEW;
BEGIN
  ${statements.join('\n  ')}
  RETURN outbox_marked;
EXCEPTION
  ${PASS_ON}
  WHEN OTHERS THEN RETURN NEW;
END`
  return triggerFunction(adoption, namesOf(schema, table).mark, body)
}

export const createTriggers: AdoptionEngine['createTriggers'] = (adoption, { isMoving }, installed) => {
  const { schema, table } = adoption
  const names = namesOf(schema, table)
  const own = (name: string): string => `${quotedSchema(schema)}.${name}`
  const isMarked = adoption.mark.length > 0
  const generated = [names.map, ...(isMarked ? [names.mark] : [])].map((name) => `${own(name)}()`).join(', ')
  const trigger = (name: string, time: string, call: string): readonly string[] => {
    const existing = installed.find((one) => one.name === name && sourceOf(one.table) === sourceOf(table))
    if (existing?.isEnabled === true) return []
    const create = `CREATE TRIGGER ${name} ${time} INSERT ON ${quotedTable(table)} FOR EACH ROW EXECUTE FUNCTION ${call}`
    // Before version 15, ENABLE TRIGGER does not reach the partitions.
    return existing === undefined ? [create] : [dropTrigger(existing), create]
  }
  return [
    mapFunction(adoption, isMoving ? 'moving' : 'forwarding'),
    ...(isMarked ? [markFunction(adoption)] : []),
    `REVOKE ALL ON FUNCTION ${generated} FROM PUBLIC`,
    // Whoever adds a partition creates its triggers, and so needs this privilege.
    ...(table.partitionOwner === null
      ? []
      : [`GRANT EXECUTE ON FUNCTION ${generated}, ${own('forward_row')}() TO ${quotedIdentifier(table.partitionOwner)}`]),
    // lastval() checks this privilege.
    `GRANT SELECT ON SEQUENCE ${own('kept_lastval')} TO PUBLIC`,
    ...trigger(names.map, 'AFTER', `${own(names.map)}()`),
    ...trigger(names.send, 'AFTER', `${own('forward_row')}(${quoteText(sourceOf(table))})`),
    ...(isMarked
      ? trigger(names.mark, 'BEFORE', `${own(names.mark)}()`)
      : [`DROP FUNCTION IF EXISTS ${own(names.mark)} CASCADE`]),
  ]
}

export const dropTrigger: AdoptionEngine['dropTrigger'] = ({ name, table }) =>
  `DROP TRIGGER IF EXISTS ${name} ON ${quotedTable(table)}`

export const dropFunctions: AdoptionEngine['dropFunctions'] = (schema, table) => {
  const { map, mark } = namesOf(schema, table)
  return [`DROP FUNCTION IF EXISTS ${quotedSchema(schema)}.${map}, ${quotedSchema(schema)}.${mark}`]
}
