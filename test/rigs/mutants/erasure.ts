import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const ERASURE = 'test/db/queue/erasure.test.ts'

/** What an erasure removes, what it waits for, and the retention of failed events. */
export const mutantsOfErasure: readonly Mutant[] = [
  {
    name: 'erase-in-flight',
    breaks: 'an erasure reports success while a relay is still sending the event',
    file: postgresFunction('lock_erasable'),
    find: 'WHERE until > clock_timestamp()',
    replace: 'WHERE false',
    mysql: { file: mysqlFunction('lock_erasable'), find: 'AND lease.until > UTC_TIMESTAMP(3)', replace: 'AND FALSE' },
    killers: [{ file: ERASURE, test: 'waits for an event in flight' }],
  },
  {
    name: 'erase-without-waking',
    breaks: 'a key stays blocked after its head is erased',
    file: postgresFunction('erase_events'),
    find: 'WHERE ordering_key IS NOT NULL\n  GROUP BY',
    replace: 'WHERE false\n  GROUP BY',
    mysql: { file: mysqlFunction('erase_events'), find: 'CALL wake(v_queued);', replace: '' },
    killers: [{ file: ERASURE, test: "unblocks a key's remaining events" }],
  },
  {
    name: 'erase-without-a-last-search',
    breaks: 'an erasure misses an event that commits while it runs',
    file: postgresFunction('erase'),
    find: "WHEN v_step = 'others' OR v_waiting > 0 THEN",
    replace: 'WHEN v_waiting > 0 THEN',
    mysql: {
      file: mysqlFunction('erase_step'),
      find: "WHEN v_step = 'others' OR v_waiting > 0 THEN",
      replace: 'WHEN v_waiting > 0 THEN',
    },
    killers: [{ file: ERASURE, test: 'finds an event that commits' }],
  },
  {
    name: 'erase-looks-past-a-match',
    breaks: 'an erasure releases one of its events that waits far behind a blocker',
    file: postgresFunction('find_last_blockers'),
    find: 'COALESCE(v_match - 1, v_page_end)',
    replace: 'v_page_end',
    mysql: {
      file: mysqlFunction('find_last_blockers'),
      find: 'COALESCE(v_match - 1, v_page_end)',
      replace: 'v_page_end',
    },
    killers: [
      {
        file: 'test/db/queue/statement-sizes.test.ts',
        test: 'an erasure searches the blocked events over multiple calls',
      },
    ],
  },
  {
    name: 'erase-keeps-the-reason',
    breaks: 'earlier audit entries still contain the erased value',
    file: postgresFunction('redact_audit'),
    find: 'redact(reason, chosen.selector),',
    replace: 'reason,',
    mysql: {
      file: mysqlFunction('redact_audit'),
      find: 'entry.reason = redact(entry.reason, item.selector),',
      replace: '',
    },
    killers: [{ file: ERASURE, test: 'removes the search text from audit' }],
  },
  {
    name: 'erase-forgets-a-held-lock',
    breaks: 'the lock row of a key outlives its erased event if a writer holds it',
    file: mysqlFunction('lock_erasable'),
    find: 'WHERE v_busy IS NULL OR',
    replace: 'WHERE TRUE OR',
    killers: [{ file: ERASURE, test: 'postpones erasing an event' }],
  },
  {
    name: 'discard-recent-failures',
    breaks: 'cleanup discards failed events before their retention has passed',
    file: 'src/core/relay/cleanup-pass.ts',
    find: 'store.discardFailed(failedRetentionSeconds,',
    replace: 'store.discardFailed(0,',
    killers: [
      {
        file: 'test/db/queue/failed-retention.test.ts',
        test: 'cleanup discards only expired failed events, unblocking their keys',
      },
    ],
  },
]
