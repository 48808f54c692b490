import pg from 'pg'
import { waitFor } from '../../../scripts/support/poll.js'
import { startLocalStack, type LocalStack } from '../../../src/local/stack.js'

/** An incident for the console to display, produced by real relays on a real database. */
export interface Incident {
  readonly stack: LocalStack
  readonly query: (sql: string) => Promise<readonly Record<string, unknown>[]>
  /** Clears the faults so that every destination accepts events again. */
  readonly heal: () => void
  readonly stop: () => Promise<void>
}

/** The order whose message the mail queue always rejects. */
export const refusedOrder = 'order-4711'
/** An ordering key that runs a script if the page renders it as HTML. */
export const hostileKey = `<img src=x onerror="document.title='hacked'">`

const config = {
  destinations: {
    bus: { type: 'eventbridge', create: {} },
    billing: { type: 'sqs', create: {} },
    mail: { type: 'sqs', create: {} },
  },
  routes: [
    { eventType: 'Invoice*', to: 'billing' },
    { eventType: 'Mail*', to: ['mail', 'bus'] },
    { eventType: 'Order*', to: 'bus' },
    { eventType: 'Stock*', to: 'bus' },
  ],
} as const

const accessDeniedRule = {
  service: 'sqs',
  destination: 'billing',
  rate: 1,
  fault: {
    kind: 'error',
    name: 'AccessDenied',
    status: 403,
    message: 'not authorized to perform sqs:SendMessage, because no resource-based policy allows it',
  },
} as const
const invalidMessageRule = {
  service: 'sqs',
  destination: 'mail',
  match: refusedOrder,
  rate: 1,
  fault: {
    kind: 'entry-error',
    code: 'InvalidMessageContents',
    senderFault: true,
    message: 'the message holds characters that are not allowed',
  },
} as const

/**
 * Creates an hour of deliveries, followed by three problems: a queue that denies access, a rejected event that blocks
 * later events, and an event type without a route.
 */
export async function startIncident({ delivered = 200 }: { readonly delivered?: number } = {}): Promise<Incident> {
  const stack = await startLocalStack({ port: 0, relays: 1, config })
  const client = new pg.Client(stack.description.databaseUrl)
  const stop = async () => {
    await client.end()
    await stack.stop()
  }
  const query = async (sql: string) => (await client.query<Record<string, unknown>>(sql)).rows

  try {
    await client.connect()
    await query(historySql(delivered))

    // Record a completed pass in addition to the running pass.
    await stack.invoke('relay')
    await stack.invoke('cleanup')
    await waitUntil(query, 'SELECT count(*) = 0 AS ok FROM outbox.queue')
    await query(
      "UPDATE outbox.receipts r SET at = e.created_at + interval '300 ms' FROM outbox.events e WHERE e.id = r.event_id",
    )

    stack.faults.set({ seed: 1, rules: [accessDeniedRule, invalidMessageRule] })
    await query(incidentSql)
    await waitUntil(
      query,
      `SELECT count(*) FILTER (WHERE failed_at IS NOT NULL) = 1 AND bool_or(last_error_code = 'AccessDenied' OR d.error_code = 'AccessDenied') AS ok
      FROM outbox.queue q JOIN outbox.destinations d ON d.name = q.destination`,
    )
    await waitUntil(query, "SELECT count(*) = 0 AS ok FROM outbox.queue WHERE destination = 'bus'")

    // Backdate the start of the incident.
    await query(
      `UPDATE outbox.receipts SET at = at - ${incidentAge} WHERE event_id IN (SELECT event_id FROM outbox.queue)`,
    )
    // The relay updates the same rows in a different order, which could deadlock without the table lock.
    await client.query(`LOCK TABLE outbox.queue IN EXCLUSIVE MODE;
      UPDATE outbox.queue SET due_at = due_at - ${incidentAge}, failed_at = failed_at - ${incidentAge}`)
    await query(
      `UPDATE outbox.events SET created_at = created_at - ${incidentAge} WHERE id IN (SELECT event_id FROM outbox.queue)`,
    )

    return { stack, query, heal: () => stack.faults.clear(), stop }
  } catch (error) {
    await stop()
    throw error
  }
}

const incidentAge = "interval '42 minutes'"

async function waitUntil(query: Incident['query'], sql: string): Promise<void> {
  await waitFor(sql, { seconds: 30 }, async () => (await query(sql))[0]?.['ok'] === true)
}

/** Inserts orders spread over the last hour, with matching timestamps in their IDs. */
const historySql = (events: number) => `
  INSERT INTO outbox.events (id, event_type, aggregate_type, aggregate_id, ordering_key, payload, created_at)
  SELECT CAST(overlay(lpad(to_hex(CAST(extract(epoch FROM h.at) * 4096000 AS bigint)), 15, '0') PLACING '7' FROM 13 FOR 0)
              || substr(CAST(gen_random_uuid() AS text), 20) AS uuid),
         (ARRAY['OrderPlaced', 'OrderPlaced', 'OrderPaid', 'OrderShipped', 'StockChanged', 'InvoiceRequested', 'MailRequested'])[1 + h.n % 7],
         'order', 'order-' || h.n, 'customer-' || h.n % 40, '{}', h.at
    FROM (SELECT n, clock_timestamp() - interval '1 hour' * (1 - n / ${events}.0 + 0.02 * sin(n * 40.0 / ${events})) - interval '2 minutes' * random() AS at
            FROM generate_series(1, ${events}) n) h`

const incidentSql = `
  INSERT INTO outbox.events (event_type, aggregate_type, aggregate_id, ordering_key, payload)
  VALUES ('MailRequested', 'order', '${refusedOrder}', 'customer-7', '{"order": "${refusedOrder}", "note": "<b>bold</b>"}');
  INSERT INTO outbox.events (event_type, aggregate_type, aggregate_id, ordering_key, payload)
  SELECT 'MailRequested', 'order', 'order-' || 5000 + n, 'customer-7', '{}' FROM generate_series(1, 12) n;
  INSERT INTO outbox.events (event_type, aggregate_type, aggregate_id, payload)
  SELECT 'InvoiceRequested', 'order', 'order-' || 6000 + n, '{}' FROM generate_series(1, 184) n;
  INSERT INTO outbox.events (event_type, ordering_key, payload)
  SELECT 'VoucherIssued', '${hostileKey.replaceAll("'", "''")}', '{}' FROM generate_series(1, 3)`
