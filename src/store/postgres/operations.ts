import type { Engine } from '../shared/engine-port.js'
import { integer, single } from '../shared/row.js'
import { executeReadCommitted } from '../shared/read-committed.js'
import { quotedSchema } from './sql-name.js'
import { dialect } from './dialect.js'

const { milliseconds } = dialect

export const operations: Engine['operations'] = {
  configure: (schema, destinations, routes) => ({
    sql: `SELECT 1 AS configured FROM ${quotedSchema(schema)}.configure(:destinations, :routes)`,
    parameters: { destinations, routes },
    repeatable: true,
  }),

  // Store the routes last to minimize how long all destinations are locked.
  configureInPages: (schema, destinations, routes, pages) => [
    ...pages.map(({ after = null, through = null }) => ({
      sql: `SELECT 1 AS woken FROM ${quotedSchema(schema)}.wake_unrouted(CAST(:after AS uuid), CAST(:through AS uuid))`,
      parameters: { after, through },
      repeatable: true,
    })),
    {
      sql: `SELECT 1 AS configured FROM ${quotedSchema(schema)}.store_routes(:destinations, :routes)`,
      parameters: { destinations, routes },
      repeatable: true,
    },
  ],

  // The usename condition excludes autovacuum.
  openTransactions: () => ({
    sql: `SELECT held.virtualtransaction AS id
      FROM pg_stat_activity activity
      JOIN pg_locks held ON held.pid = activity.pid AND held.virtualxid = held.virtualtransaction
      WHERE activity.datname = current_database()
        AND activity.pid <> pg_backend_pid()
        AND activity.usename IS NOT NULL
        AND (activity.backend_xid IS NOT NULL OR activity.backend_xmin IS NOT NULL)`,
    repeatable: true,
  }),

  chosen: (schema, { action, filter, maxRows = null }) => ({
    sql: `SELECT
        c.event_id AS id,
        COALESCE(CAST(:to AS text), c.destination) AS destination,
        c.destination AS source,
        c.ordering_key,
        c.ordinality AS place
      FROM ${quotedSchema(schema)}.choose(:action, :filter, CAST(:max_rows AS integer)) WITH ORDINALITY c`,
    parameters: { action, filter: JSON.stringify(filter), max_rows: maxRows, to: filter.to ?? null },
  }),

  count: (schema, filter) => ({
    sql: `SELECT
        c.destination,
        count(*) FILTER (WHERE NOT c.failed) AS pending,
        count(*) FILTER (WHERE c.failed) AS failed,
        ${milliseconds('min(c.since)', 'oldest_ms')},
        count(c.held_until) AS held,
        count(*) FILTER (WHERE c.held_until IS NOT NULL AND NOT (
          SELECT q.acknowledged
          FROM ${quotedSchema(schema)}.queue q
          WHERE q.event_id = c.event_id
            AND q.destination = c.destination
        )) AS held_unacknowledged,
        ${milliseconds('max(c.held_until)', 'held_until_ms')}
      FROM ${quotedSchema(schema)}.choose(NULL, :filter, NULL) c
      GROUP BY c.destination
      ORDER BY c.destination`,
    parameters: { filter: JSON.stringify(filter) },
    repeatable: true,
  }),

  apply: async (executor, schema, { action, filter, maxRows, actor, reason, request, unmarked }, options) => {
    const outbox = quotedSchema(schema)
    const parameters = { filter: JSON.stringify({ ...filter, unmarked }), max_rows: maxRows, actor, reason, request }
    const auditArguments = ':actor, :reason, CAST(:request AS uuid)'
    const statement =
      action === 'replay'
        ? {
            sql: `SELECT ${outbox}.replay(
              :filter, CAST(:max_rows AS integer), CAST(:replay_id AS uuid), CAST(:again AS boolean), ${auditArguments}
            ) AS events`,
            parameters: { ...parameters, replay_id: filter.replayId ?? request, again: filter.again ?? false },
          }
        : {
            sql: `SELECT ${outbox}.act(:action, :filter, CAST(:max_rows AS integer), ${auditArguments}) AS events`,
            parameters: { ...parameters, action },
          }

    return integer(
      single((await executeReadCommitted(executor, { ...statement, repeatable: true }, options)).rows),
      'events',
    )
  },

  setPaused: (schema, { action, destination, actor, reason, request }) => ({
    sql: `SELECT ${quotedSchema(schema)}.set_paused(:destination, :paused, :actor, :reason, CAST(:request AS uuid)) AS changed`,
    parameters: { destination, paused: action === 'pause', actor, reason, request },
    repeatable: true,
  }),

  actForConsumer: (schema, change) => ({
    sql: `SELECT 1 AS done
      FROM ${quotedSchema(schema)}.act_for_consumer(:action, :consumer, :ids, :filter, :actor, :reason, CAST(:request AS uuid))`,
    parameters: { ...change },
    repeatable: true,
  }),

  // MATERIALIZED decompresses the payload once, not for each row.
  payloadRange: (schema, { id, offset, bytes, rowBytes }) => ({
    sql: `WITH slice AS MATERIALIZED (
        SELECT substr(convert_to(e.payload, 'UTF8'), ${offset + 1}, ${bytes}) AS bytes
        FROM ${quotedSchema(schema)}.events e
        WHERE e.id = CAST(:id AS uuid)
      )
      SELECT encode(substr(s.bytes, n.start, ${rowBytes}), 'base64') AS part
      FROM slice s
      CROSS JOIN generate_series(1, ${bytes}, ${rowBytes}) AS n(start)
      ORDER BY n.start`,
    parameters: { id },
    repeatable: true,
  }),

  openPayload: (schema, reading) => ({
    sql: `SELECT 1 AS recorded FROM ${quotedSchema(schema)}.open_payload(CAST(:id AS uuid), :actor, CAST(:request AS uuid))`,
    parameters: reading,
    repeatable: true,
  }),

  previewErasure: (schema, selector, after) => ({
    sql: `SELECT ${quotedSchema(schema)}.preview_erasure(:selector, CAST(:after AS text)) AS batch`,
    parameters: { selector, after },
    repeatable: true,
  }),

  sendCorrectedRow: (schema, id, correction, audit) => ({
    sql: `SELECT ${quotedSchema(schema)}.send_corrected_row(
        CAST(:id AS bigint), :correction, :actor, :reason, CAST(:request AS uuid)
      ) AS outcome`,
    parameters: {
      id,
      correction,
      actor: audit?.actor ?? null,
      reason: audit?.reason ?? null,
      request: audit?.request ?? null,
    },
    repeatable: true,
  }),

  discardRefusedRows: (schema, selection, audit) => ({
    sql: `SELECT ${quotedSchema(schema)}.discard_refused_rows(:ids, :filter, :actor, :reason, CAST(:request AS uuid)) AS discarded`,
    parameters: { ...selection, ...audit },
    repeatable: true,
  }),

  repair: (schema, { after, scan }, repair) => ({
    sql: `SELECT *
      FROM ${quotedSchema(schema)}.repair(CAST(:after AS uuid), CAST(:scan AS integer), :actor, :reason, CAST(:request AS uuid))`,
    parameters: {
      after,
      scan,
      actor: repair?.actor ?? null,
      reason: repair?.reason ?? null,
      request: repair?.request ?? null,
    },
    repeatable: true,
  }),
}
