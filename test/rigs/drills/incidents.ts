import pg from 'pg'
import type { AlarmName } from '../../../lib/monitoring/alarm-catalogue.js'
import { startLocalStack, type LocalStack } from '../../../src/local/stack.js'

/** A running stack, and plain SQL on its database. */
export interface Drill {
  readonly stack: LocalStack
  readonly query: (sql: string) => Promise<readonly Record<string, unknown>[]>
}

/** Something that happens to an outbox, and what a person on call gets to know of it. */
export interface Incident {
  readonly name: string
  /** Which alarm rings, of which destination; else somebody asks. */
  readonly alarm?: readonly [name: AlarmName, destination?: string]
  readonly question?: string
  readonly begin: (drill: Drill) => Promise<unknown>
  /** What is done outside of the outbox: a policy is corrected, or a setting deployed. */
  readonly repair?: (drill: Drill) => unknown
  /** The first command must say this. */
  readonly diagnosis: RegExp
  /** At most two commands: one that looks, and one that helps. */
  readonly commands: readonly (readonly string[])[]
  /** SQL: a row with `ok` when it is over. */
  readonly over: string
}

const config = {
  destinations: {
    bus: { type: 'eventbridge', create: {} },
    billing: { type: 'sqs', create: {} },
    mail: { type: 'sqs', create: {} },
    partner: { type: 'sqs', create: {} },
  },
  routes: [
    { eventType: 'Invoice*', to: 'billing' },
    { eventType: 'Mail*', to: 'mail' },
    { eventType: 'Partner*', to: 'partner' },
    { eventType: 'Order*', to: ['bus', 'billing'] },
  ],
} as const

const reason = ['--reason', 'drill']
const isEmpty = 'SELECT count(*) = 0 AS ok FROM outbox.queue'
/** Whoever changes a queue locks its destination first. */
const aWhileAgo = `
  SELECT FROM outbox.destinations ORDER BY name FOR UPDATE;
  UPDATE outbox.queue SET due_at = due_at - interval '40 minutes', failed_at = failed_at - interval '40 minutes';
  UPDATE outbox.events SET created_at = created_at - interval '40 minutes' WHERE id IN (SELECT event_id FROM outbox.queue)`

const events = (type: string, count: number, columns: Readonly<Record<string, string>> = {}) => `
  INSERT INTO outbox.events (${['event_type', 'payload', ...Object.keys(columns)].join(', ')})
  SELECT ${[`'${type}'`, `'{}'`, ...Object.values(columns)].join(', ')} FROM generate_series(1, ${count}) n`

export const incidents: readonly Incident[] = [
  {
    name: 'a queue refuses everything',
    alarm: ['backlogAge', 'billing'],
    begin: async ({ stack, query }) => {
      const message = 'not authorized to perform sqs:SendMessage, because no resource-based policy allows it'
      const fault = { kind: 'error', name: 'AccessDenied', status: 403, message } as const
      stack.faults.set({ seed: 1, rules: [{ service: 'sqs', destination: 'billing', rate: 1, fault }] })
      await query(events('InvoiceRequested', 1204))
      await until(query, "SELECT failures > 0 AS ok FROM outbox.destinations WHERE name = 'billing'")
      await query(aWhileAgo)
    },
    repair: ({ stack }) => stack.faults.clear(),
    diagnosis: /AccessDenied at "billing".*1204 events wait.*Action required: grant sqs:SendMessage/,
    commands: [['status'], ['retry', '--destination', 'billing', ...reason]],
    over: isEmpty,
  },
  {
    name: 'one event is refused for ever, with 200 behind it',
    alarm: ['failedEvents'],
    begin: async ({ stack, query }) => {
      const fault = {
        kind: 'entry-error',
        code: 'InvalidMessageContents',
        senderFault: true,
        message: 'a character is not allowed',
      } as const
      stack.faults.set({ seed: 1, rules: [{ service: 'sqs', destination: 'mail', match: 'order-4712', rate: 1, fault }] })
      const order = { ordering_key: `'customer-7'`, aggregate_type: `'order'`, aggregate_id: `'order-' || 4711 + n` }
      await query(events('MailRequested', 201, order).replace("'{}'", `'{"order": "order-' || 4711 + n || '"}'`))
      await until(query, 'SELECT count(*) = 1 AS ok FROM outbox.queue WHERE failed_at IS NOT NULL')
      await query(aWhileAgo)
    },
    diagnosis: /InvalidMessageContents/,
    commands: [['status'], ['discard', '--destination', 'mail', '--status', 'failed', ...reason]],
    over: isEmpty,
  },
  {
    name: 'a new type of event has no route',
    alarm: ['unroutedAge'],
    begin: async ({ query }) => {
      await query(events('VoucherIssued', 12))
      await query(aWhileAgo)
    },
    diagnosis: /no route for the type VoucherIssued: 12 events wait.*Action required: deploy a route.*outbox reroute/,
    commands: [['status'], ['reroute', '--destination', '', '--to', 'bus', ...reason]],
    over: isEmpty,
  },
  {
    name: 'a service misspells a destination',
    alarm: ['unroutedAge'],
    begin: async ({ query }) => {
      await query(events('PriceChanged', 30, { destination: `'biling'` }))
      await query(aWhileAgo)
    },
    diagnosis: /"biling" is not configured: 30 events wait.*outbox reroute --destination biling --to billing/,
    commands: [['status'], ['reroute', '--destination', 'biling', '--to', 'billing', ...reason]],
    over: isEmpty,
  },
  {
    name: 'an event crashes relays',
    alarm: ['suspectedEvents'],
    begin: async ({ query }) => {
      // as five relays left it that ended while they held it
      await query(`${events('OrderExported', 1, { destination: `'bus'`, aggregate_id: `'order-666'`, available_at: `now() + interval '1 second'` })};
        UPDATE outbox.queue SET crashes = 5, next_at = now() + interval '1 hour', due_at = now() - interval '40 minutes'`)
    },
    diagnosis: /5 relays in a row crashed with event .*Action required: give the relay more memory.*outbox discard --id/,
    commands: [['status'], ['discard', '--aggregate', 'order-666', ...reason]],
    over: isEmpty,
  },
  {
    name: 'was an order delivered?',
    question: 'A customer of the partner waits. Was order 4711 sent to the partner: when, and as which message?',
    begin: async ({ query }) => {
      await query(events('PartnerNotified', 60, { aggregate_type: `'order'`, aggregate_id: `'order-' || 4700 + n` }))
      await until(query, isEmpty)
    },
    diagnosis: /PartnerNotified .* partner .* delivered/,
    commands: [['list', '--aggregate', 'order-4711']],
    over: isEmpty,
  },
  {
    name: 'an hour is replayed for one consumer',
    question: 'The partner restored an old backup. Send everything of the last hour to the partner again, and to nobody else.',
    begin: async ({ query }) => {
      await query(events('PartnerNotified', 60))
      await query(events('InvoiceRequested', 60))
      await until(query, isEmpty)
    },
    diagnosis: /would be queued for replay/,
    commands: [
      ['replay', '--destination', 'partner', '--from', '1h', '--dry-run'],
      ['replay', '--destination', 'partner', '--from', '1h', ...reason],
    ],
    over: `SELECT count(*) >= 60 AND bool_and(destination = 'partner') AS ok FROM outbox.receipts WHERE replay_id IS NOT NULL`,
  },
  {
    name: 'cleanup does nothing',
    alarm: ['cleanupOverdue'],
    begin: ({ query }) =>
      query(`DELETE FROM outbox.passes WHERE kind = 'cleanup';
        INSERT INTO outbox.passes (id, kind, version, started_at, ended_at, totals)
        VALUES ('drill', 'cleanup', '0.1.0', now() - interval '3 days', now() - interval '3 days', '{"deleted": 120}')`),
    repair: ({ stack }) => stack.invoke('cleanup'),
    diagnosis: /cleanup +problem: the last cleanup ended 3 days ago, and the tables grow/,
    commands: [['status']],
    over: `SELECT bool_or(ended_at > now() - interval '1 hour') AS ok FROM outbox.passes WHERE kind = 'cleanup'`,
  },
  {
    name: 'a destination is slow',
    alarm: ['backlogAge', 'bus'],
    begin: async ({ stack, query }) => {
      stack.faults.set({ seed: 1, rules: [{ service: 'events', rate: 1, fault: { kind: 'latency', ms: 2000 } }] })
      await query(events('OrderPlaced', 4000, { destination: `'bus'` }))
      // The events keep their time of writing, so that they count towards the write rate.
      await query("UPDATE outbox.queue SET due_at = due_at - interval '2 minutes'")
      await until(query, "SELECT bool_or(CAST(totals ->> 'requestMs:bus' AS integer) > 1000) AS ok FROM outbox.passes")
    },
    repair: ({ stack }) => stack.faults.clear(),
    diagnosis: /(the backlog of "bus" grows|late at "bus"): .* a minute are delivered and .* written.*the destination is slow/,
    commands: [['status']],
    over: isEmpty,
  },
  {
    name: 'a queue was deleted',
    alarm: ['destinationsMissing'],
    begin: async ({ stack, query }) => {
      const fault = { kind: 'error', name: 'QueueDoesNotExist', status: 400, message: 'the queue does not exist' } as const
      stack.faults.set({ seed: 1, rules: [{ service: 'sqs', destination: 'partner', rate: 1, fault }] })
      await query(events('PartnerNotified', 25))
      await until(
        query,
        `SELECT bool_or(last_error_code IS NOT NULL) OR (SELECT failures > 0 FROM outbox.destinations WHERE name = 'partner') AS ok FROM outbox.queue`,
      )
      await query(aWhileAgo)
    },
    diagnosis: /at "partner" .*25 events wait.*Action required: create it again/,
    commands: [['status'], ['reroute', '--destination', 'partner', '--to', 'mail', ...reason]],
    over: isEmpty,
  },
]

/** Waits until a statement returns `ok`. */
export async function until(query: Drill['query'], sql: string): Promise<void> {
  for (const end = performance.now() + 90_000; performance.now() < end;) {
    if ((await query(sql))[0]?.['ok'] === true) return
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
  throw new Error(`this did not become true within 90 seconds: ${sql}`)
}

/** A local stack with one relay, and plain SQL on its database. */
export async function openDrill(): Promise<Drill & { readonly stop: () => Promise<void> }> {
  // Passes are short, because `status` learns the latency of a destination when one ends.
  const stack = await startLocalStack({
    port: 0,
    relays: 1,
    config: { ...config, relay: { passSeconds: 6 } },
    periods: { relay: 5 },
  })
  const client = new pg.Client(stack.description.databaseUrl)
  client.on('error', () => undefined)
  await client.connect()
  return {
    stack,
    query: async (sql) => {
      const result = await client.query<Record<string, unknown>>(sql)
      // of several statements there are several results
      return [result].flat().at(-1)?.rows ?? []
    },
    stop: async () => {
      await client.end()
      await stack.stop()
    },
  }
}
