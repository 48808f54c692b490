-- These procedures exist only while a step runs. sql-files.ts creates and drops them within the
-- step's statement.

-- Locks tables exclusively. Writers queue up behind the lock request, so this procedure waits at
-- most 900 ms in total for the exclusive locks, and the step is retried after a timeout. That limit
-- is shorter than the default deadlock_timeout, so a deadlock aborts the step instead of a
-- service's transaction.
CREATE PROCEDURE {{new}}.takeover_lock(VARIADIC p_tables text[])
LANGUAGE plpgsql AS $$
DECLARE
  v_table text;
  v_until timestamptz;
BEGIN
  -- This lock mode does not block writers, so it can wait long enough for autovacuum to be
  -- canceled.
  EXECUTE format('LOCK TABLE %s IN SHARE UPDATE EXCLUSIVE MODE', array_to_string(p_tables, ', '));

  v_until := clock_timestamp() + interval '900 milliseconds';
  FOREACH v_table IN ARRAY p_tables LOOP
    EXECUTE format('SET LOCAL lock_timeout = %s', greatest(1, round(1000 * extract(epoch FROM v_until - clock_timestamp()))));
    EXECUTE format('LOCK TABLE %s IN ACCESS EXCLUSIVE MODE', v_table);
  END LOOP;
  SET LOCAL lock_timeout = '50ms';
END $$;

-- Copies the table and column privileges from p_from to p_to, for the roles that match the p_roles
-- regular expression.
CREATE PROCEDURE {{new}}.takeover_copy_grants(p_from regclass, p_to regclass, p_roles text DEFAULT '')
LANGUAGE plpgsql AS $$
DECLARE
  v_grant record;
BEGIN
  FOR v_grant IN
    SELECT
      acl.*,
      source.column_list,
      CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE CAST(CAST(acl.grantee AS regrole) AS text) END AS role_name
    FROM (
      SELECT COALESCE(relacl, acldefault('r', relowner)) AS items, '' AS column_list
      FROM pg_class
      WHERE oid = p_from
      UNION ALL
      SELECT attacl, format('(%I)', attname)
      FROM pg_attribute
      WHERE attrelid = p_from
        AND attname IN (SELECT attname FROM pg_attribute WHERE attrelid = p_to AND NOT attisdropped)
    ) AS source
    CROSS JOIN LATERAL aclexplode(NULLIF(source.items, '{}')) AS acl
  LOOP
    CONTINUE WHEN v_grant.role_name !~ p_roles;
    EXECUTE format(
      'GRANT %s %s ON %s TO %s %s',
      v_grant.privilege_type, v_grant.column_list, p_to, v_grant.role_name,
      CASE WHEN v_grant.is_grantable THEN 'WITH GRANT OPTION' END
    );
    -- If a role can use the old schema, let it use the new schema, which the current libraries
    -- write to.
    IF v_grant.grantee <> 0 AND has_schema_privilege(v_grant.grantee, to_regnamespace('{{old}}'), 'USAGE') THEN
      EXECUTE format('GRANT USAGE ON SCHEMA {{new}} TO %s', v_grant.role_name);
    END IF;
  END LOOP;
END $$;

-- Copies a table's privileges to the view that replaces it, and removes any privileges that the
-- view received from ALTER DEFAULT PRIVILEGES.
CREATE PROCEDURE {{new}}.takeover_grant_view(p_table regclass, p_view regclass)
LANGUAGE plpgsql AS $$
DECLARE
  v_role text;
BEGIN
  FOR v_role IN
    SELECT DISTINCT CASE acl.grantee WHEN 0 THEN 'PUBLIC' ELSE CAST(CAST(acl.grantee AS regrole) AS text) END
    FROM pg_class
    CROSS JOIN LATERAL aclexplode(relacl) AS acl
    WHERE oid = p_view
      AND acl.grantee <> relowner
  LOOP
    EXECUTE format('REVOKE ALL ON %s FROM %s', p_view, v_role);
  END LOOP;
  CALL {{new}}.takeover_copy_grants(p_table, p_view);
END $$;

-- Runs statements that transfer the name of p_table to another relation. Views that depend on
-- p_table are redefined to use that relation.
CREATE PROCEDURE {{new}}.takeover_replace(p_table regclass, VARIADIC p_statements text[])
LANGUAGE plpgsql AS $$
DECLARE
  v_statement text;
  v_views text[] := ARRAY(
    SELECT format(
      'CREATE OR REPLACE VIEW %s %s AS %s',
      CAST(oid AS regclass), 'WITH (' || array_to_string(reloptions, ', ') || ')', pg_get_viewdef(oid)
    )
    FROM pg_class
    WHERE relkind = 'v'
      AND oid IN (
        SELECT pg_rewrite.ev_class
        FROM pg_depend
        JOIN pg_rewrite ON pg_depend.classid = pg_rewrite.tableoid AND pg_depend.objid = pg_rewrite.oid
        WHERE pg_depend.refobjid = p_table
      )
  );
BEGIN
  FOREACH v_statement IN ARRAY p_statements || v_views LOOP
    EXECUTE v_statement;
  END LOOP;
END $$;

-- Replaces the body of a format 1 function, preserving its signature and grants.
CREATE PROCEDURE {{new}}.takeover_replace_body(p_function regproc, p_body text)
LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format(
    'CREATE OR REPLACE FUNCTION %s(%s) RETURNS %s LANGUAGE plpgsql AS %L',
    p_function, pg_get_function_arguments(p_function), pg_get_function_result(p_function), 'BEGIN ' || p_body || '; END'
  );
END $$;
