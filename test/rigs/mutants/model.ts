import { mutantsOfActions } from './actions.js'
import { mutantsOfErasure } from './erasure.js'
import { mysqlFunction, postgresFunction, type Killer, type Mutant } from './mutant.js'
import { mutantsOfOperators } from './operators.js'
import { mutantsOfTheQueue } from './queue.js'

const rule = (test: string): readonly Killer[] => [{ file: 'test/db/model.test.ts', test }]

/** Returns a copy of another list's mutant, which only this rule may kill. */
function reuseMutant(name: string, test: string, twin: Partial<Mutant['mysql']> = {}): Mutant {
  const lists = [...mutantsOfTheQueue, ...mutantsOfOperators, ...mutantsOfActions, ...mutantsOfErasure]
  const mutant = lists.find((other) => other.name === name)
  if (mutant?.mysql === undefined) {
    throw new Error(`No mutant of both engines is named ${name}.`)
  }
  return {
    ...mutant,
    name: `${name}-in-the-model`,
    killers: rule(test),
    mysql: { ...mutant.mysql, killers: rule(test), ...twin },
  }
}

/** MySQL selects an action's events twice, so mutating the first selection only affects the dry run. */
const DRY_RUN = rule('dry run, result and audit log report the same count')
const MYSQL_OPERATIONS = 'src/store/mysql/operations.ts'

/** Each rule of test/rigs/model/rules.ts has a mutant here, in the same order. */
export const mutantsOfTheModel: readonly Mutant[] = [
  reuseMutant('wake-nobody', 'every event is eventually delivered'),
  reuseMutant('pass-an-earlier-event-of-the-key', 'no event is claimed before an earlier event'),
  reuseMutant('reroute-past-an-event-in-flight', 'a bulk reroute never moves an event without', {
    killers: DRY_RUN,
  }),
  reuseMutant('claim-what-is-leased', 'an event is never leased to two relays'),
  reuseMutant('settle-without-the-lease', 'a relay that lost its lease'),
  reuseMutant('forget-what-an-act-did', 'a repeated database call returns the same result'),
  reuseMutant('charge-is-not-recorded', 'an attempt counts toward maxAttempts only if'),
  reuseMutant('retry-without-delay', 'no event is claimed before it is due'),
  reuseMutant('cleanup-without-the-undelivered-check', 'cleanup removes exactly the events'),
  reuseMutant('act-on-what-a-relay-holds', 'an operator action never changes in-flight events', {
    file: MYSQL_OPERATIONS,
    find: 'l.seq = s.seq',
    replace: 'FALSE',
    killers: DRY_RUN,
  }),
  {
    name: 'acknowledge-only-failed-events',
    breaks: 'an operator cannot silence the alarm for a pending event',
    file: postgresFunction('choose'),
    find: 'THEN NOT q.acknowledged',
    replace: 'THEN NOT q.acknowledged AND q.failed_at IS NOT NULL',
    mysql: {
      file: MYSQL_OPERATIONS,
      find: "'NOT s.acknowledged'",
      replace: "'NOT s.acknowledged AND s.failed_at IS NOT NULL'",
    },
    killers: rule('an operator action changes only eligible events'),
  },
  {
    name: 'dry-run-without-its-limit',
    breaks: 'a dry run reports more events than the action changes',
    file: 'src/store/actions/actions.ts',
    find: 'planned.maxRows && planned.maxRows - total.events',
    replace: 'undefined',
    killers: DRY_RUN,
  },
  reuseMutant('replay-without-an-order', 'a replay queues each event once'),
  {
    name: 'replay-a-discard-twice',
    breaks: 'a replay to another destination includes an event whose discard was already undone',
    file: postgresFunction('choose'),
    find: 'WHERE requeued.event_id = r.event_id',
    replace: 'WHERE false',
    mysql: { file: MYSQL_OPERATIONS, find: '${isNotQueuedAgain}', replace: 'TRUE' },
    killers: rule('a replay queues each event once'),
  },
  reuseMutant('route-a-replay-without-its-mark', 'a replayed event keeps its replay ID'),
  {
    name: 'acknowledged-events-are-due',
    breaks: 'the backlog counts an acknowledged event twice',
    file: postgresFunction('backlog'),
    find: 'x.due_at <= t.now AND NOT x.acknowledged',
    replace: 'x.due_at <= t.now',
    mysql: {
      file: mysqlFunction('backlog'),
      find: ' AND NOT q.acknowledged, 1, NULL)) AS due',
      replace: ', 1, NULL)) AS due',
    },
    killers: rule('the backlog counts match the model'),
  },
  reuseMutant('failure-is-an-end', 'the status view agrees with the model'),
  reuseMutant('settle-ends-a-pause', 'no event is claimed for a paused destination'),
  {
    name: 'erase-a-blocker-first',
    breaks: 'an erasure unblocks an event that belongs to the person being erased',
    file: postgresFunction('erase'),
    find: 'spare_blockers(lock_erasable(v_ids), v_ids, v_blockers)',
    replace: 'v_ids',
    mysql: {
      file: mysqlFunction('erase_events'),
      find: 'CALL spare_blockers(v_ids, p_ids, p_last_blockers);',
      replace: '',
    },
    killers: rule('an erasure never unblocks'),
  },
  reuseMutant('erase-in-flight', 'an erasure deletes exactly the matching events'),
]
