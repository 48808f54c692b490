/**
 * Makes a database reject the function that the `semicolons-in-dollar-quotes` fact creates. The migration relies on
 * that fact, but it uses another schema and still works.
 */
export const PLANT_DIFFERENCE_SQL: readonly string[] = [
  `CREATE FUNCTION public.plant_difference() RETURNS event_trigger LANGUAGE plpgsql AS $$
  BEGIN
    IF current_query() LIKE 'CREATE FUNCTION outbox_facts_%' THEN
      RAISE 'planted difference';
    END IF;
  END $$`,
  'CREATE EVENT TRIGGER plant_difference ON ddl_command_start EXECUTE FUNCTION public.plant_difference()',
]
