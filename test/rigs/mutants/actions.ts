import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const CHOOSE = postgresFunction('choose')
const REROUTE = postgresFunction('reroute')
const MYSQL_OPERATIONS = 'src/store/mysql/operations.ts'
const DIAGNOSTICS = 'src/operations/diagnostics'
const ORDER = 'test/db/queue/action-order.test.ts'
const DIAGNOSE = 'test/unit/operations/diagnose.test.ts'

/** The order and progress of actions and cleanup, and what `status` says about a backlog. */
export const mutantsOfActions: readonly Mutant[] = [
  {
    name: 'reroute-past-an-event-in-flight',
    breaks: 'the later events of a key reach the new destination before the one that was in flight',
    file: CHOOSE,
    find: 'AND (p_action IS NULL OR k.until IS NULL)',
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: "'COALESCE(l.until, k.until)'", replace: "'l.until'" },
    killers: [{ file: ORDER, test: 'moves no event past an earlier one of its key' }],
  },
  {
    name: 'mysql-reroute-past-a-late-claim',
    breaks: 'a reroute moves the rest of a key whose first event was claimed after the events were chosen',
    file: mysqlFunction('choose_again'),
    find: 'AND keys_in_flight.seq IS NULL',
    replace: '',
    killers: [{ file: 'test/db/races/operators.test.ts', test: 'reroutes nothing of a key whose first event' }],
  },
  {
    name: 'replay-in-the-order-of-discards',
    breaks: 'the first event of a key is replayed last, because it was in flight when the others were discarded',
    file: CHOOSE,
    find: "CASE WHEN f.status = 'discarded' THEN m.seq END, ",
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: "'m.seq, m.at'", replace: "'m.at, m.seq'" },
    killers: [{ file: ORDER, test: 'restores the order of a key whose first event was discarded last' }],
  },
  {
    name: 'route-a-replay-without-a-receipt',
    breaks: 'a replay of events without a route repeats its first batch',
    file: REROUTE,
    find: 'AND r.replay_id IS NOT NULL',
    replace: 'AND false',
    mysql: { file: mysqlFunction('reroute'), find: 'WHERE queued.replay_id IS NOT NULL', replace: 'WHERE FALSE' },
    killers: [{ file: ORDER, test: 'takes each unrouted event once' }],
  },
  {
    name: 'route-a-replay-without-its-mark',
    breaks: 'inboxes ignore a replay with --again of events that had no route',
    file: REROUTE,
    find: 'r.replay_id, r.again',
    replace: 'r.replay_id, false',
    mysql: { file: mysqlFunction('reroute'), find: 'queued.again', replace: 'FALSE' },
    killers: [{ file: ORDER, test: 'takes each unrouted event once' }],
  },
  {
    name: 'replay-deleted-events',
    breaks: 'a replay ends at a batch of events that were deleted by hand',
    file: CHOOSE,
    find: 'AND EXISTS (SELECT FROM events e WHERE e.id = m.event_id OFFSET 0)',
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: 'WHERE e.id = m.id) = 1', replace: 'WHERE e.id = m.id) >= 0' },
    killers: [{ file: ORDER, test: 'continues past a batch of events that were deleted manually' }],
  },
  {
    name: 'retry-the-same-failed-events',
    breaks: 'each batch of a retry takes the events that have just failed again',
    file: CHOOSE,
    find: " WHEN 'redrive' THEN q.failed_at END",
    replace: ' END',
    mysql: { file: MYSQL_OPERATIONS, find: 'CONCAT(s.failed_at, ', replace: 'CONCAT(' },
    killers: [{ file: ORDER, test: 'a retry in batches reaches every event' }],
  },
  {
    name: 'retry-the-same-pending-events',
    breaks: 'each batch of a retry takes the events that have just been rejected again',
    file: CHOOSE,
    find: "WHEN 'send' THEN q.tried_at ",
    replace: '',
    mysql: { file: MYSQL_OPERATIONS, find: "COALESCE(s.tried_at, '0'), ", replace: '' },
    killers: [{ file: ORDER, test: 'a retry in batches reaches every event' }],
  },
  {
    name: 'cleanup-with-a-moving-cutoff',
    breaks: 'cleanup never ends under steady traffic',
    file: 'src/core/relay/cleanup-pass.ts',
    find: 'retentionSeconds + elapsedSeconds',
    replace: 'retentionSeconds + 0 * elapsedSeconds',
    killers: [{ file: ORDER, test: 'cleanup ends although events keep passing their retention' }],
  },
  {
    name: 'skip-events-and-report-no-more',
    breaks: 'a script takes an action for complete that has skipped events in flight',
    file: 'src/cli/commands/action.ts',
    find: ' || report.isUnfinished',
    replace: '',
    killers: [
      { file: 'test/e2e/action-commands.test.ts', test: 'says that there is more while it has skipped an event in flight' },
    ],
  },
  {
    name: 'recover-automatically-for-ever',
    breaks: 'status says that no action is required while the backlog alarm fires',
    file: `${DIAGNOSTICS}/destination.ts`,
    find: '>= alarmSeconds',
    replace: '>= Infinity * alarmSeconds',
    killers: [{ file: DIAGNOSE, test: 'requires action for an event' }],
  },
  {
    name: 'retry-what-can-never-be-sent',
    breaks: 'status suggests a retry first for an event that is too large',
    file: `${DIAGNOSTICS}/rejections.ts`,
    find: 'const unsendable = isUnsendable(finding.error)',
    replace: 'const unsendable = false && isUnsendable(finding.error)',
    killers: [{ file: DIAGNOSE, test: 'an event that can never be sent leads with discard' }],
  },
  {
    name: 'more-relays-for-a-rate-limit',
    breaks: 'status advises more relays for a backlog behind maxPerSecond',
    file: `${DIAGNOSTICS}/bottleneck.ts`,
    find: 'rateLimit !== null && isAtLimit',
    replace: 'false && isAtLimit',
    killers: [{ file: DIAGNOSE, test: 'a backlog behind maxPerSecond is not advised more relays' }],
  },
  {
    name: 'blame-a-trait-that-all-events-have',
    breaks: 'status names the type of rejected events, although the accepted ones have it too',
    file: `${DIAGNOSTICS}/contrast.ts`,
    find: 'alike <= RARE_SHARE * accepted.length',
    replace: 'alike <= accepted.length',
    killers: [{ file: 'test/db/queue/backlog-causes.test.ts', test: 'what sets rejected events apart' }],
  },
  {
    name: 'drain-by-the-average-write-rate',
    breaks: 'status says that a backlog grows for five minutes after the burst that made it',
    file: `${DIAGNOSTICS}/throughput.ts`,
    find: 'traffic.current.writtenPerMinute',
    replace: 'traffic.writtenPerMinute',
    killers: [{ file: 'test/db/queue/overview.test.ts', test: 'predicts the time to drain from the last ten seconds' }],
  },
]
