import { mysqlFunction, postgresFunction, type Mutant } from './mutant.js'

const scaleOutTests = 'test/unit/core/scale-out.test.ts'

/** These break the bounds on helpers and restarts. */
export const mutantsOfScaling: readonly Mutant[] = [
  {
    name: 'take-a-held-slot',
    breaks: 'any number of helpers and restarts get a slot',
    file: postgresFunction('take_slot'),
    find: '(slots.held_until > clock_timestamp()) IS NOT TRUE',
    replace: 'true',
    killers: [{ file: 'test/db/queue/scaling.test.ts', test: 'concurrent takeSlot calls acquire no more' }],
    mysql: { file: mysqlFunction('take_slot'), find: 'slot.held_until > UTC_TIMESTAMP(3)', replace: 'FALSE' },
  },
  {
    name: 'scale-out-under-throttling',
    breaks: 'helpers add to the load of a destination that throttles',
    file: 'src/core/relay/backlog-detector.ts',
    find: 'outcomes.all * MAX_RETRIED_SHARE',
    replace: 'Infinity',
    killers: [{ file: scaleOutTests, test: 'the relay does not try' }],
  },
  {
    name: 'scale-out-for-one-key',
    breaks: 'helpers start for a key that only one relay can hold',
    file: 'src/core/relay/backlog-detector.ts',
    find: 'recentKeys.size >= MANY_KEYS',
    replace: 'true',
    killers: [{ file: scaleOutTests, test: 'the relay does not try' }],
  },
  {
    name: 'restart-a-throttled-relay',
    breaks: 'a relay that an operator disabled is invoked repeatedly',
    file: 'lambdas/relay/restart.ts',
    find: '!hasRun',
    replace: 'false',
    killers: [{ file: 'test/unit/lambdas/reinvocation.test.ts', test: 'a relay that never ran' }],
  },
]
