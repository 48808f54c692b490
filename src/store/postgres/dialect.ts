import type { SqlDialect } from '../shared/dialect.js'
import { quotedSchema } from './sql-name.js'

export const dialect: SqlDialect = {
  hasTextIds: false,
  isListed: (column, parameter) =>
    `${column} = ANY (ARRAY(SELECT CAST(json_array_elements_text(CAST(${parameter} AS json)) AS uuid)))`,
  now: 'now()',
  secondsAgo: (seconds) => `now() - interval '${seconds} seconds'`,
  minutesSince: (column) => `CAST(floor(extract(epoch FROM now() - ${column}) / 60) AS integer)`,
  millisecondsEach: (from, until, count) => `CAST(extract(epoch FROM ${until} - ${from}) * 1000 / ${count} AS bigint)`,
  asText: (column) => `CAST(${column} AS text)`,
  jsonText: (column, field) => `${column} ->> '${field}'`,
  // DISTINCT would read the whole index.
  eventTypes: (outbox) => `WITH RECURSIVE types AS (
      SELECT min(event_type) AS event_type FROM ${outbox}.events
      UNION ALL
      SELECT (SELECT min(n.event_type) FROM ${outbox}.events n WHERE n.event_type > t.event_type)
      FROM types t
      WHERE t.event_type IS NOT NULL
    )
    SELECT event_type FROM types`,
  milliseconds: (column, name) =>
    `CASE WHEN isfinite(${column}) THEN CAST(extract(epoch FROM ${column}) * 1000 AS bigint) END AS ${name}`,
  timestamp: (parameter) => `to_timestamp(CAST(${parameter} AS double precision) / 1000)`,
  notExists: (rows) => `NOT EXISTS (SELECT 1 FROM ${rows} OFFSET 0)`,
  destinationMode: (schema, row) => `${quotedSchema(schema)}.destination_mode(${row}, now())`,
  auditedEvents: (outbox) =>
    `${outbox}.audit a CROSS JOIN LATERAL unnest(a.event_ids, a.destinations) AS t(event_id, destination)`,
  queueOrder: { column: 'event_id', type: 'uuid' },
}
