import type { DebeziumStatements } from '../shared/debezium-port.js'
import { quotedSchema } from './sql-name.js'

export const debezium: DebeziumStatements = {
  trigger: (schema) => ({
    sql: `SELECT pg_get_triggerdef(oid) AS definition
      FROM pg_trigger
      WHERE tgrelid = to_regclass('${quotedSchema(schema)}.events')
        AND tgname = 'hand_over'`,
    repeatable: true,
  }),

  createTrigger: (schema, generation) => `CREATE TRIGGER hand_over AFTER INSERT ON ${quotedSchema(schema)}.events
    REFERENCING NEW TABLE AS new_events
    FOR EACH STATEMENT EXECUTE FUNCTION ${quotedSchema(schema)}.hand_over_events('${generation}')`,

  dropTrigger: (schema) => `DROP TRIGGER IF EXISTS hand_over ON ${quotedSchema(schema)}.events`,

  handOverFunction: (schema) => `${quotedSchema(schema)}.hand_over_records`,

  insertSettings: (schema, generation, settings) => ({
    sql: `INSERT INTO ${quotedSchema(schema)}.debezium_destinations (generation, name, topic, source, max_bytes)
      SELECT :generation, given.*
      FROM json_to_recordset(CAST(:settings AS json)) AS given (name text, topic text, source text, max_bytes integer)
      ON CONFLICT DO NOTHING`,
    parameters: { generation, settings },
    repeatable: true,
  }),

  // Slots belong to the whole cluster, so the name has a hash of the database and the schema.
  // A table that is dropped and created again has left its publication. The connector's publication has the name of the slot,
  // unless the user chose another. In that case, any publication that lists the feed may be the connector's.
  replicationSlot: (schema) => ({
    sql: `SELECT
        expected.name,
        CASE
          WHEN slot.slot_name IS NULL THEN 'missing'
          WHEN slot.wal_status = 'lost' THEN 'lost'
          WHEN NOT EXISTS (
            SELECT
            FROM pg_publication_tables AS published
            WHERE published.schemaname = CAST(:schema AS text)
              AND published.tablename = 'debezium_feed'
              AND (published.pubname = expected.name OR NOT EXISTS (SELECT FROM pg_publication WHERE pubname = expected.name))
          ) THEN 'unpublished'
          WHEN slot.active THEN 'active'
          ELSE 'inactive'
        END AS state,
        CAST(greatest(0, CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_lsn() - slot.confirmed_flush_lsn END) AS bigint)
          AS lag_bytes
      FROM (SELECT left(:schema, 40) || '_debezium_' || left(md5(current_database() || '.' || :schema), 8) AS name) AS expected
      LEFT JOIN pg_replication_slots AS slot ON slot.slot_name = expected.name`,
    parameters: { schema },
    repeatable: true,
  }),
}
