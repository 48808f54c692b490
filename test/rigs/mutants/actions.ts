import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const CHOOSE = postgresFunction('choose')
const REROUTE = postgresFunction('reroute')
const MYSQL_OPERATIONS = 'src/store/mysql/operations.ts'
const DIAGNOSTICS = 'src/operations/diagnostics'
const ORDER = 'test/db/queue/action-order.test.ts'
const DIAGNOSE = 'test/unit/operations/diagnose.test.ts'

/** Mutants for the order and progress of actions and cleanup, and for the backlog diagnosis in `status`. */
export const mutantsOfActions: readonly Mutant[] = [
  {
    name: 'reroute-past-an-event-in-flight',
    breaks: 'later events with the same key reach the new destination before the in-flight event',
    file: CHOOSE,
    find: 'AND (p_action IS NULL OR k.until IS NULL)',
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: "'COALESCE(l.until, k.until)'", replace: "'l.until'" },
    killers: [{ file: ORDER, test: 'does not move an event' }],
  },
  {
    name: 'mysql-reroute-past-a-late-claim',
    breaks: "a reroute moves a key's remaining events although its first event was claimed after selection",
    file: mysqlFunction('choose_again'),
    find: 'AND keys_in_flight.seq IS NULL',
    replace: '',
    killers: [{ file: 'test/db/races/operators.test.ts', test: 'reroute skips a key' }],
  },
  {
    name: 'reroute-past-a-moved-event',
    breaks: "a reroute moves a key's remaining events after an earlier one concurrently moves to another queue",
    file: postgresFunction('act'),
    find: 'OR is_key_locked',
    replace: 'OR true',
    mysql: { file: mysqlFunction('choose_again'), find: 'AND keys_moved.seq IS NULL', replace: '' },
    killers: [{ file: 'test/db/races/operators.test.ts', test: 'while the unfiltered reroute is waiting' }],
  },
  {
    name: 'mysql-reroute-takes-a-delivery-for-a-move',
    breaks: 'a reroute skips a key because one of its events was concurrently delivered',
    file: mysqlFunction('choose_again'),
    find: 'AND NOT JSON_CONTAINS(departed.sources, JSON_QUOTE(moved.destination))',
    replace: '',
    killers: [{ file: 'test/db/races/operators.test.ts', test: "moves a key's remaining events" }],
  },
  {
    name: 'mysql-reroute-takes-a-second-route-for-a-move',
    breaks: 'a reroute skips a key because an event is also queued at a destination outside the filter',
    file: mysqlFunction('choose_again'),
    find: 'HAVING COUNT(queued.seq) < COUNT(*)',
    replace: '',
    killers: [{ file: 'test/db/races/operators.test.ts', test: 'moves events that match the time' }],
  },
  {
    name: 'replay-in-the-order-of-discards',
    breaks: "a key's first event is replayed last because it was in flight when the others were discarded",
    file: CHOOSE,
    find: `CASE WHEN f.status = 'discarded' OR f."missedBy" IS NOT NULL THEN m.seq END, `,
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: "'m.seq, m.at'", replace: "'m.at, m.seq'" },
    killers: [{ file: ORDER, test: 'restores commit order' }],
  },
  {
    name: 'route-a-replay-without-a-receipt',
    breaks: 'a replay of events without a route repeats its first batch',
    file: REROUTE,
    find: 'AND r.replay_id IS NOT NULL',
    replace: 'AND false',
    mysql: { file: mysqlFunction('reroute'), find: 'WHERE queued.replay_id IS NOT NULL', replace: 'WHERE FALSE' },
    killers: [{ file: ORDER, test: 'queues each discarded unrouted event once' }],
  },
  {
    name: 'route-a-replay-without-its-mark',
    breaks: 'inboxes ignore a replay with --again of events that had no route',
    file: REROUTE,
    find: 'r.replay_id, r.again',
    replace: 'r.replay_id, false',
    mysql: { file: mysqlFunction('reroute'), find: 'queued.again', replace: 'FALSE' },
    killers: [{ file: ORDER, test: 'queues each discarded unrouted event once' }],
  },
  {
    name: 'replay-deleted-events',
    breaks: 'a replay stops at a batch of manually deleted events',
    file: CHOOSE,
    find: 'AND EXISTS (SELECT FROM events e WHERE e.id = m.event_id OFFSET 0)',
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: 'WHERE e.id = m.id) = 1', replace: 'WHERE e.id = m.id) >= 0' },
    killers: [{ file: ORDER, test: 'continues past a batch of events that were deleted manually' }],
  },
  {
    name: 'retry-the-same-failed-events',
    breaks: 'each retry batch selects the events that just failed again',
    file: CHOOSE,
    find: " WHEN 'redrive' THEN q.failed_at END",
    replace: ' END',
    mysql: { file: MYSQL_OPERATIONS, find: 'CONCAT(s.failed_at, ', replace: 'CONCAT(' },
    killers: [{ file: ORDER, test: 'retry every event once even' }],
  },
  {
    name: 'retry-the-same-pending-events',
    breaks: 'each retry batch selects the events that were just rejected again',
    file: CHOOSE,
    find: "WHEN 'send' THEN q.tried_at ",
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: "COALESCE(s.tried_at, '0'), ", replace: '' },
    killers: [{ file: ORDER, test: 'retry every event once even' }],
  },
  {
    name: 'cleanup-with-a-moving-cutoff',
    breaks: 'cleanup never finishes under steady traffic',
    file: 'src/core/relay/cleanup-pass.ts',
    find: 'retentionSeconds + elapsedSeconds',
    replace: 'retentionSeconds + 0 * elapsedSeconds',
    killers: [{ file: ORDER, test: 'cleanup terminates even if events keep expiring' }],
  },
  {
    name: 'skip-events-and-report-no-more',
    breaks: 'an action that skipped in-flight events is reported as complete',
    file: 'src/cli/commands/action.ts',
    find: ' || report.isUnfinished',
    replace: '',
    killers: [
      {
        file: 'test/e2e/action-commands.test.ts',
        test: 'reroute and acknowledge with --limit skip in-flight events',
      },
    ],
  },
  {
    name: 'recover-automatically-for-ever',
    breaks: 'status reports that no action is required while the backlog alarm is firing',
    file: `${DIAGNOSTICS}/destination.ts`,
    find: '>= alarmSeconds',
    replace: '>= Infinity * alarmSeconds',
    killers: [{ file: DIAGNOSE, test: 'changes from' }],
  },
  {
    name: 'retry-what-can-never-be-sent',
    breaks: 'status suggests a retry first for an event that is too large',
    file: `${DIAGNOSTICS}/rejections.ts`,
    find: 'const unsendable = isUnsendable(finding.error)',
    replace: 'const unsendable = false && isUnsendable(finding.error)',
    killers: [{ file: DIAGNOSE, test: 'outbox status suggests outbox discard' }],
  },
  {
    name: 'more-relays-for-a-rate-limit',
    breaks: 'status recommends more relays for a backlog caused by maxPerSecond',
    file: `${DIAGNOSTICS}/bottleneck.ts`,
    find: 'rateLimit !== null && isAtLimit',
    replace: 'false && isAtLimit',
    killers: [{ file: DIAGNOSE, test: 'a rate-limited backlog' }],
  },
  {
    name: 'blame-a-trait-that-all-events-have',
    breaks: 'status blames the type of the rejected events although accepted events have the same type',
    file: `${DIAGNOSTICS}/contrast.ts`,
    find: 'alike <= RARE_SHARE * accepted.length',
    replace: 'alike <= accepted.length',
    killers: [
      {
        file: 'test/db/queue/backlog-causes.test.ts',
        test: 'the attribute that readContrasts reports as unique',
      },
    ],
  },
  {
    name: 'drain-by-the-average-write-rate',
    breaks: 'status reports a growing backlog for five minutes after the burst that caused it',
    file: `${DIAGNOSTICS}/throughput.ts`,
    find: 'traffic.current.writtenPerMinute',
    replace: 'traffic.writtenPerMinute',
    killers: [{ file: 'test/db/queue/overview.test.ts', test: 'predicts the time to drain from the last ten seconds' }],
  },
]
