// On PostgreSQL, CREATE OR REPLACE VIEW clears the options that a user has set, such as `security_invoker`. Run these
// statements before and after it, in the same transaction.
const SETTING = 'outbox.view_options'

export const saveViewOptions = (view: string): string => `DO $$ BEGIN
  PERFORM set_config('${SETTING}', COALESCE(
    (SELECT array_to_string(reloptions, ', ') FROM pg_class WHERE oid = to_regclass('${view}')), ''
  ), true);
END $$`

export const restoreViewOptions = (view: string): string => `DO $$ BEGIN
  IF current_setting('${SETTING}') <> '' THEN
    EXECUTE 'ALTER VIEW ${view} SET (' || current_setting('${SETTING}') || ')';
  END IF;
END $$`
