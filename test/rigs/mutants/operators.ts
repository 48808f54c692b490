import { mysqlFunction, type Mutant } from './mutant.js'

const ACT = 'src/store/postgres/functions/act.sql'
const APPLY_ACTION = 'src/store/postgres/functions/apply_action.sql'
const CHOOSE = 'src/store/postgres/functions/choose.sql'
const PEOPLE = 'test/db/queue/people.test.ts'
const OPERATORS = 'test/db/queue/operators.test.ts'
const ACTIONS = 'test/db/queue/operator-actions.test.ts'
const RACES = 'test/db/races/operators.test.ts'

/** What operators, deployments and cleanup do to events. */
export const mutantsOfOperators: readonly Mutant[] = [
  {
    name: 'act-on-what-a-relay-holds',
    breaks: 'an event is discarded while a relay sends it',
    file: CHOOSE,
    find: 'AND (p_action IS NULL OR l.until IS NULL)',
    replace: '',
    killers: [{ file: OPERATORS, test: 'an action skips events in flight' }],
    mysql: {
      file: mysqlFunction('choose_again'),
      find: 'queued.seq MEMBER OF (lease.events)',
      replace: 'FALSE',
      killers: [{ file: RACES, test: 'skips events that a relay claimed while it waited' }],
    },
  },
  {
    name: 'act-without-a-second-look',
    breaks: 'an act changes what it chose before it waited, though others have acted since',
    file: ACT,
    find: 'FOR UPDATE;',
    replace: ';',
    killers: [{ file: RACES, test: 'skips events that another action changed while it waited' }],
    mysql: { file: mysqlFunction('act'), find: 'choose_again(p_action, p_filter,', replace: "choose_again(p_action, '{}'," },
  },
  {
    name: 'forget-what-an-act-did',
    breaks: 'an act whose answer was lost, and that is sent again, says that it changed nothing',
    file: 'src/store/postgres/functions/done_before.sql',
    find: 'SELECT a.events FROM audit',
    replace: 'SELECT 0 FROM audit',
    killers: [{ file: OPERATORS, test: 'an action that is sent twice is applied once' }],
    mysql: { file: mysqlFunction('done_before'), find: 'MAX(entry.events)', replace: 'MAX(0)' },
  },
  {
    name: 'reroute-with-a-new-age',
    breaks: 'a rerouted event counts as new, so its age rings no alarm',
    file: APPLY_ACTION,
    find: 'greatest(v_now, due_at), due_at,',
    replace: 'greatest(v_now, due_at), v_now,',
    killers: [{ file: OPERATORS, test: 'a rerouted event keeps its position and its age' }],
    mysql: {
      file: mysqlFunction('apply_action'),
      find: 'GREATEST(v_now, queued.due_at),\n      queued.due_at,',
      replace: 'GREATEST(v_now, queued.due_at), v_now,',
    },
  },
  {
    name: 'replay-without-an-order',
    breaks: 'events of a key are replayed in the order of their ids',
    file: 'src/store/postgres/functions/choose.sql',
    find: "ORDER BY CASE WHEN f.status = 'discarded' THEN m.seq END, m.at, m.seq, m.event_id",
    replace: 'ORDER BY m.event_id',
    killers: [
      {
        file: 'test/db/queue/operator-actions.test.ts',
        test: 'a replay keeps the order of events that were discarded together',
      },
    ],
    mysql: { file: 'src/store/mysql/operations.ts', find: "'m.seq, m.at'", replace: "'m.id'" },
  },
  {
    name: 'replay-without-a-new-deduplication-id',
    breaks: 'a FIFO queue swallows a replay as a duplicate',
    file: 'src/destinations/shared/fifo.ts',
    find: 'event.replayId === null ? event.id :',
    replace: 'event.id !== null ? event.id :',
    killers: [{ file: 'test/unit/destinations/sqs.test.ts', test: 'has a deduplication id of its own after each replay' }],
  },
  {
    name: 'cleanup-without-the-undelivered-check',
    breaks: 'cleanup deletes what one destination has, though another one still waits for it',
    file: 'src/store/postgres/functions/cleanup.sql',
    find: 'AND NOT EXISTS (SELECT FROM queue WHERE event_id = expired.event_id OFFSET 0)',
    replace: '',
    also: {
      find: 'AND NOT EXISTS (SELECT FROM queue WHERE event_id = candidate OFFSET 0)',
      replace: '',
    },
    killers: [{ file: OPERATORS, test: 'cleanup deletes only events that have left all their queues' }],
    mysql: { file: mysqlFunction('find_expired_events'), find: 'queued.event_id = receipt.event_id', replace: 'FALSE' },
  },
  {
    name: 'redrive-forgets-what-went-wrong',
    breaks: 'nobody can tell that an event failed before it was redriven',
    file: APPLY_ACTION,
    find: "WHEN 'redrive' THEN 'failed'",
    replace: '',
    killers: [{ file: PEOPLE, test: 'keeps the earlier failure after a redrive' }],
    mysql: { file: mysqlFunction('apply_action'), find: "WHEN 'redrive' THEN 'failed'", replace: '' },
  },
  {
    name: 'failure-is-an-end',
    breaks: 'an event that was redriven and sent elsewhere seems to have ended where it failed',
    file: 'src/store/postgres/functions/status.sql',
    find: "WHERE r.outcome IN ('delivered', 'discarded')",
    replace: "WHERE r.outcome <> 'rerouted'",
    killers: [{ file: PEOPLE, test: 'keeps the earlier failure after a redrive' }],
    mysql: {
      file: mysqlFunction('status'),
      find: "WHERE receipt.outcome IN ('delivered', 'discarded')",
      replace: "WHERE receipt.outcome <> 'rerouted'",
    },
  },
  {
    name: 'key-by-the-clock',
    breaks: 'the events of a key are listed by when their transactions began, not as they are delivered',
    file: 'src/store/shared/search.ts',
    find: "filter.orderingKey === undefined ? `e.created_at ${way}, e.id` : 's.seq'",
    replace: '`e.created_at ${way}, e.id`',
    killers: [{ file: PEOPLE, test: 'is in delivery order for an ordering key' }],
  },
  {
    name: 'payload-without-a-trace',
    breaks: 'a person reads payloads, and nobody can tell',
    file: 'src/store/queries/read-payload.ts',
    find: '  await executor.execute(operations.openPayload(schema, { id, actor, request }), options)\n',
    replace: '',
    killers: [{ file: PEOPLE, test: 'each read of a payload is recorded in the audit log' }],
  },
  {
    name: 'count-what-was-acknowledged',
    breaks: 'a trouble that somebody has acknowledged hides the next one',
    file: 'src/store/queries/causes.ts',
    find: 'COUNT(CASE WHEN NOT q.acknowledged THEN 1 END) AS events',
    replace: 'COUNT(*) AS events',
    killers: [{ file: 'test/db/queue/causes.test.ts', test: 'an acknowledged event is not counted' }],
  },
  {
    name: 'count-a-blocked-event-twice',
    breaks: 'an event that waits for an earlier one counts as a trouble of its own, so the culprit is lost among its victims',
    file: 'src/store/queries/causes.ts',
    find: ' AND (q.ordering_key IS NULL OR k.first IS NOT NULL OR q.failed_at IS NOT NULL)',
    replace: '',
    killers: [{ file: 'test/db/queue/causes.test.ts', test: 'each due event is counted once' }],
  },
  {
    name: 'settle-ends-a-pause',
    breaks: "a late settlement ends an operator's pause",
    file: 'src/store/postgres/migrations/0005-pause.sql',
    find: '  NEW.paused_until := OLD.paused_until;\n',
    replace: '',
    killers: [{ file: ACTIONS, test: 'a pause outlasts late settlements' }],
    mysql: { file: mysqlFunction('keep_pause'), find: 'NEW.paused_until = OLD.paused_until,', replace: '' },
  },
  {
    name: 'claim-past-the-reroute-horizon',
    breaks: 'a new event overtakes one of its key that has not been moved to its new route yet',
    file: 'src/store/postgres/functions/reroute_horizon.sql',
    find: 'd.destination = p_destination',
    replace: 'false',
    killers: [{ file: ACTIONS, test: 'a new event does not overtake' }],
    mysql: { file: mysqlFunction('reroute_horizon'), find: 'r.destination = p_destination', replace: 'FALSE' },
  },
  {
    name: 'replay-counts-receipts',
    breaks: 'a replay of events with several receipts stops before its limit',
    file: CHOOSE,
    find: 'earlier.target = m.target',
    replace: 'false',
    killers: [{ file: ACTIONS, test: 'the limit of a replay counts events' }],
    mysql: { file: 'src/store/mysql/operations.ts', find: 'WHERE ${isFirstMatch}', replace: 'WHERE TRUE' },
  },
]
