import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const file = postgresFunction('hand_over_events')
const onPostgres = (test: string): Mutant['killers'] => [{ file: 'test/db/postgres/debezium.test.ts', test }]
const onMysql = (test: string): Mutant['killers'] => [{ file: 'test/external/debezium-feed.slow.test.ts', test }]

/** Mutants for handing events over to Debezium. */
export const mutantsOfDebezium: readonly Mutant[] = [
  {
    name: 'hand-over-past-a-queued-event',
    breaks: 'an event overtakes a queued event with the same key',
    file,
    find: 'AND earlier.seq IS NULL',
    replace: '',
    killers: onPostgres('leaves events queued for the relay until earlier events'),
    mysql: {
      file: mysqlFunction('hand_over_event'),
      find: 'IF v_is_ready AND v_is_key_idle THEN',
      replace: 'IF v_is_ready THEN',
      killers: onMysql('leaves events queued for the relay until earlier events'),
    },
  },
  {
    name: 'hand-over-shaped-records',
    breaks: 'a tombstone reaches Kafka as the text null, and a record is missing its mapped headers',
    file: 'src/store/debezium/configure-debezium.ts',
    find: '.filter(({ isShaped }) => isShaped !== true)',
    replace: '',
    killers: onPostgres('leaves events queued for the relay'),
  },
  {
    name: 'hand-over-early',
    breaks: 'a scheduled event reaches Kafka immediately',
    file,
    find: 'AND queued.due_at <= clock_timestamp()',
    replace: '',
    killers: onPostgres('leaves a scheduled event queued but'),
    mysql: {
      file: mysqlFunction('hand_over_event'),
      find: 'AND queued.due_at = UTC_TIMESTAMP(3)',
      replace: '',
      killers: onMysql('leaves a scheduled event queued but'),
    },
  },
  {
    name: 'hand-over-while-paused',
    breaks: 'a pause does not stop the trigger, so a switch reorders events',
    file,
    find: "AND destination_mode(destinations, clock_timestamp()) = 'up'",
    replace: '',
    killers: onPostgres("doesn't hand over events"),
    mysql: {
      file: mysqlFunction('hand_over_event'),
      find: "= 'up'",
      replace: 'IS NOT NULL',
      killers: onMysql("doesn't hand over events"),
    },
  },
  {
    name: 'hand-over-on-an-old-snapshot',
    breaks: 'a REPEATABLE READ writer overtakes an event that it cannot see',
    file,
    find: "<> 'read committed'",
    replace: "= 'serializable'",
    killers: onPostgres('if an earlier event'),
    mysql: {
      file: mysqlFunction('check_key_idle'),
      find: 'ROW_COUNT() = 0',
      replace: 'TRUE',
      killers: onMysql('if an earlier event'),
    },
  },
  {
    name: 'mysql-hand-over-when-serializable',
    breaks: 'a SERIALIZABLE writer locks gaps in the queue, which blocks unrelated writers',
    file: mysqlFunction('may_hand_over'),
    find: "own.isolation_level IN ('READ COMMITTED', 'REPEATABLE READ')",
    replace: "@@transaction_isolation IN ('READ-COMMITTED', 'REPEATABLE-READ')",
    killers: onMysql("doesn't block or fail unrelated writers or relays under"),
  },
  {
    name: 'mysql-hand-over-in-xa',
    breaks: 'Debezium publishes an event at XA PREPARE, although it may be rolled back',
    file: mysqlFunction('may_hand_over'),
    find: 'AND own.xa_state IS NULL',
    replace: '',
    killers: [{ file: 'test/db/mysql/binary-log.slow.test.ts', test: 'an event written' }],
  },
  {
    name: 'mysql-feed-any-topic',
    breaks: "the relay's role can publish to any topic",
    file: mysqlFunction('check_feed_topic'),
    find: 'IF v_is_allowed IS NOT TRUE THEN',
    replace: 'IF FALSE THEN',
    killers: [{ file: 'test/db/mysql/binary-log.slow.test.ts', test: 'Debezium' }],
  },
]
