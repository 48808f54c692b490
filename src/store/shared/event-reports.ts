import type { SqlDialect } from './dialect.js'
import type { Engine } from './engine-port.js'

/**
 * Builds the reports about one event, which are the same on both engines.
 *
 * @param auditCondition Narrows the audit entries `a` to those that mention the event `:id`.
 */
export const buildEventReports = (
  { asText, auditedEvents, eventId, jsonText, milliseconds }: SqlDialect,
  quotedSchema: (schema: string) => string,
  auditCondition = 'TRUE',
): Pick<Engine['reports'], 'event' | 'history'> => ({
  event: (schema, id) => ({
    sql: `SELECT
        e.event_type,
        e.event_version,
        e.aggregate_type,
        e.aggregate_id,
        e.ordering_key,
        e.headers,
        octet_length(e.payload) AS payload_bytes,
        ${milliseconds('e.created_at', 'created_at_ms')}
      FROM ${quotedSchema(schema)}.events e
      WHERE e.id = ${eventId(':id')}`,
    parameters: { id },
    repeatable: true,
  }),

  history: (schema, id) => ({
    sql: `SELECT ${milliseconds('h.at', 'at_ms')}, h.*
      FROM (
        SELECT
          r.at,
          r.outcome AS what,
          r.destination,
          r.attempts,
          r.broker_message_id,
          r.error_code,
          r.error,
          ${asText('r.replay_id')} AS replay_id,
          NULL AS actor,
          NULL AS reason,
          NULL AS sent_to,
          NULL AS selected_status,
          NULL AS consumer
        FROM ${quotedSchema(schema)}.receipts r
        WHERE r.event_id = ${eventId(':id')}
        UNION ALL
        SELECT
          a.at,
          a.action,
          NULLIF(t.destination, ''),
          NULL,
          NULL,
          NULL,
          NULL,
          ${jsonText('a.filter', 'replayId')},
          a.actor,
          a.reason,
          ${jsonText('a.filter', 'to')},
          ${jsonText('a.filter', 'status')},
          ${jsonText('a.filter', 'consumer')}
        FROM ${auditedEvents(quotedSchema(schema))}
        WHERE ${auditCondition}
          AND t.event_id = ${eventId(':id')}
      ) h
      ORDER BY h.at, h.destination`,
    parameters: { id },
    repeatable: true,
  }),
})
