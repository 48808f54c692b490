import { expect, test } from 'vitest'
import { outboxDatabase } from '../../support/database/outbox-sql.js'
import { delivered, queueCalls } from '../../support/database/queue-rig.js'

const database = await outboxDatabase('roles')

const roles = [
  'outbox_writer',
  'outbox_relay',
  'outbox_cleanup',
  'outbox_monitor',
  'outbox_operator',
  'outbox_eraser',
] as const

/** Lists a role's privileges on the schema's objects, including privileges granted to PUBLIC. */
const privilegesSql = `
  WITH things AS (
    SELECT r.role, c.oid, c.relname, c.relkind FROM pg_class c, unnest($1::text[]) r(role) WHERE c.relnamespace = 'outbox'::regnamespace AND c.relkind IN ('r', 'v', 'S'))
  SELECT role, p || ' ' || relname AS may FROM things, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE', 'TRUNCATE', 'REFERENCES', 'TRIGGER']) p
   WHERE relkind <> 'S' AND has_table_privilege(role, oid, p)
   UNION ALL
  SELECT role, p || ' ' || relname || '.' || attname FROM things JOIN pg_attribute ON attrelid = oid AND attnum > 0, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE']) p
   WHERE relkind <> 'S' AND has_column_privilege(role, oid, attnum, p) AND NOT has_table_privilege(role, oid, p)
   UNION ALL
  SELECT role, 'use ' || relname FROM things WHERE relkind = 'S' AND has_sequence_privilege(role, oid, 'USAGE, SELECT, UPDATE')
   UNION ALL
  SELECT r.role, 'call ' || proname FROM pg_proc f, unnest($1::text[]) r(role) WHERE pronamespace = 'outbox'::regnamespace AND has_function_privilege(r.role, f.oid, 'EXECUTE')
   ORDER BY 1, 2`

const allowed: Readonly<Record<(typeof roles)[number], readonly string[]>> = {
  outbox_writer: [
    'INSERT events',
    'SELECT events.id',
    'SELECT events.idempotency_key',
    'call find_event_id',
    'use writer_lastval',
  ],
  outbox_relay: [
    'SELECT meta',
    'call claim',
    'call hand_over_records',
    'call payload_chunks',
    'call record_pass',
    'call settle',
    'call take_slot',
  ],
  outbox_cleanup: [
    'SELECT meta',
    'call cleanup_batch',
    'call cleanup_failures',
    'call discard_failed',
    'call record_pass',
  ],
  outbox_monitor: [
    'SELECT meta',
    'SELECT routes',
    'SELECT debezium_destinations',
    'SELECT destinations.name',
    'SELECT destinations.target',
    'SELECT events.destination',
    'SELECT events.id',
    'SELECT refused_rows.id',
    'SELECT adoptions',
    'SELECT adoption_moves',
    'SELECT held_rows.source',
    'SELECT held_rows.is_sent',
    'SELECT held_rows.held_at',
    'SELECT event_scan.consumer_positions',
    ...['event_id', 'replay_id'].map((column) => `SELECT queue.${column}`),
    ...['event_id', 'destination', 'at', 'outcome', 'replay_id', 'event_type'].map(
      (column) => `SELECT receipts.${column}`,
    ),
    'call backlog',
    'call find_lost_events',
    'call find_missed_events',
    'call move_consumer_scan',
    'call horizon_holders',
    'call move_event_scan',
    'call next_work_ms',
  ],
  outbox_eraser: ['call erase', 'call erase_progress'],
  outbox_operator: [
    'use held_rows_position_seq',
    'use refused_rows_id_seq',
    'use audit_id_seq',
    'use queue_seq',
    'SELECT adoptions',
    'SELECT adoption_moves',
    'SELECT event_scan.consumer_positions',
    'SELECT held_rows',
    'SELECT refused_rows',
    ...[
      'audit',
      'consumer_failures',
      'destinations',
      'events',
      'leases',
      'meta',
      'passes',
      'queue',
      'receipts',
      'routes',
      'slots',
      'status',
    ].map((name) => `SELECT ${name}`),
    ...[
      'act',
      'act_for_consumer',
      'backlog',
      'choose',
      'destination_mode',
      'discard_refused_rows',
      'erase',
      'erase_progress',
      'preview_erasure',
      'find_lost_events',
      'find_missed_events',
      'horizon_holders',
      'open_payload',
      'payload_chunks',
      'rejects_all',
      'repair',
      'replay',
      'send_corrected_row',
      'set_paused',
      'table_health',
      'waits_for',
    ].map((name) => `call ${name}`),
  ],
}

test.each(roles)('%s has exactly the privileges that it needs', async (role) => {
  const rows = await database.query<{ may: string }>(privilegesSql, [[role]])
  const outboxRoleRows = await database.query<{ may: string }>(privilegesSql, [[`${role}.${database.name}.outbox`]])

  expect(outboxRoleRows.map(({ may }) => may)).toEqual(rows.map(({ may }) => may))
  expect(rows.map(({ may }) => may).sort()).toEqual([...allowed[role]].sort())
})

test('a user can write and deliver events even if it has temporary tables named queue and leases', async () => {
  const user = `user_of_${database.name}`
  await database.query(`CREATE ROLE ${user} LOGIN IN ROLE outbox_writer, outbox_relay`)
  try {
    const rig = queueCalls(await database.connect(user))
    await rig.query('CREATE TEMP TABLE queue (event_id uuid); CREATE TEMP TABLE leases (token uuid)')
    const [id] = await rig.write('Written', 'k')
    const claimed = await rig.claim('q')

    expect(claimed).toMatchObject([{ id }])
    expect(await rig.settle('q', claimed, delivered)).toEqual([])
    expect(await database.query('SELECT event_id FROM outbox.receipts')).toEqual([{ event_id: id }])
  } finally {
    await database.query(`DROP OWNED BY ${user}`)
    await database.query(`DROP ROLE ${user}`)
  }
})
