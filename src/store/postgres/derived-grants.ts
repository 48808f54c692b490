// The grants that depend on an inbox in the outbox's schema or on users' own grants. The inbox and outbox can be
// installed in either order and by different users, so both migrations apply those that their user is allowed to.
import type { MigrationEngine } from '../schema/port.js'
import { requireSchema } from '../shared/schema-name.js'
import { roleScope } from './grants.js'

/**
 * `outbox` has a row only if the schema contains an outbox. `inbox` omits unrelated tables with the same names, which
 * have no `replay_id` column.
 */
const buildSources = (schema: string): string => `outbox AS (
      SELECT n.oid, quote_ident(n.nspname) AS name, p.proowner AS owner
      FROM pg_namespace n
      JOIN pg_proc p ON p.pronamespace = n.oid AND p.proname = 'open_payload'
      WHERE n.nspname = '${requireSchema(schema)}'
    ),
    tables AS (
      SELECT c.oid, c.relname, outbox.name || '.' || quote_ident(c.relname) AS name, c.relowner AS owner,
        COALESCE(c.relacl, acldefault('r', c.relowner)) AS acl
      FROM outbox
      JOIN pg_class c ON c.relnamespace = outbox.oid
    ),
    inbox AS (
      SELECT tables.*
      FROM tables
      JOIN pg_attribute a ON a.attrelid = tables.oid AND a.attname = 'replay_id'
      WHERE tables.relname IN ('inbox', 'inbox_events')
    )`

/**
 * An outbox role can read the inbox if and only if it can read `receipts`. This respects `meta.shared_roles` without
 * requiring access to `meta`. The monitor checks only named consumers.
 */
const buildReaders = (schema: string): string => `SELECT
        CASE WHEN NOT wanted THEN 'revoke' WHEN inbox.relname = 'inbox' THEN 'optional' ELSE 'read' END AS purpose,
        'SELECT ON ' || inbox.name AS privilege, r.oid AS grantee, inbox.owner
      FROM inbox
      JOIN tables receipts ON receipts.relname = 'receipts'
      JOIN pg_roles r ON r.rolname IN ('outbox_operator', 'outbox_operator.' || ${roleScope(schema)})
        OR inbox.relname = 'inbox_events' AND r.rolname IN ('outbox_monitor', 'outbox_monitor.' || ${roleScope(schema)})
      CROSS JOIN has_any_column_privilege(r.oid, receipts.oid, 'SELECT') AS wanted
      WHERE has_table_privilege(r.oid, inbox.oid, 'SELECT') <> wanted`

/** The routines that discard, reopen and clean up run as the outbox's owner. */
const OUTBOX_OWNER = `SELECT 'repair', 'SELECT, INSERT, DELETE ON ' || inbox.name, outbox.owner, inbox.owner
      FROM outbox, inbox
      WHERE inbox.relname = 'inbox_events'
        AND NOT (has_table_privilege(outbox.owner, inbox.oid, 'SELECT')
          AND has_table_privilege(outbox.owner, inbox.oid, 'INSERT')
          AND has_table_privilege(outbox.owner, inbox.oid, 'DELETE'))`

/** Only direct grantees count. A grant to a role's members would prevent dropping them. */
const CONSUMERS = `SELECT 'record', 'EXECUTE ON FUNCTION ' || outbox.name || '.record_failure(text)', held.grantee, p.proowner
      FROM outbox
      JOIN pg_proc p ON p.pronamespace = outbox.oid AND p.proname = 'record_failure'
      JOIN inbox ON inbox.relname = 'inbox_events'
      JOIN pg_attribute a ON a.attrelid = inbox.oid AND a.attname = 'event_id'
      CROSS JOIN aclexplode(NULLIF(inbox.acl || a.attacl, '{}')) held
      WHERE held.privilege_type = 'INSERT'
        AND NOT has_function_privilege(held.grantee, p.oid, 'EXECUTE')`

/** `pg_dump` fails on a table that its user can't read. Only a backup has a reason to read both of these tables. */
const BACKUP_USERS = `SELECT 'dump', 'SELECT ON ' || failures.name, held.grantee, failures.owner
      FROM tables failures
      JOIN tables events ON events.relname = 'events'
      JOIN tables migrations ON migrations.relname = 'migrations'
      CROSS JOIN aclexplode(NULLIF(migrations.acl, '{}')) held
      WHERE failures.relname = 'consumer_failures'
        AND held.privilege_type = 'SELECT'
        AND has_table_privilege(held.grantee, events.oid, 'SELECT')
        AND NOT has_table_privilege(held.grantee, failures.oid, 'SELECT')`

export const derivedGrants: MigrationEngine['derivedGrants'] = (schema) => {
  const pending = `WITH ${buildSources(schema)},
    missing AS (
      ${[buildReaders(schema), OUTBOX_OWNER, CONSUMERS, BACKUP_USERS].join('\n      UNION\n      ')}
    )
    SELECT missing.purpose, quote_ident(r.rolname) AS grantee, pg_has_role(missing.owner, 'USAGE') AS is_allowed,
      format(CASE missing.purpose WHEN 'revoke' THEN 'REVOKE %s FROM %I' ELSE 'GRANT %s TO %I' END, missing.privilege, r.rolname) AS statement
    FROM missing
    JOIN pg_roles r ON r.oid = missing.grantee`

  // Restrict the search path because the inbox may be in a schema where other users can create functions, such as
  // `public`.
  const apply = `DO $$
DECLARE
  v_path  text := pg_catalog.current_setting('search_path');
  v_grant record;
BEGIN
  SET LOCAL search_path = pg_catalog, pg_temp;
  FOR v_grant IN
    ${pending}
  LOOP
    IF v_grant.is_allowed THEN
      EXECUTE v_grant.statement;
    END IF;
  END LOOP;
  PERFORM set_config('search_path', v_path, true);
END $$`

  return { pending, script: [apply] }
}
