import type { Mutant } from './mutant.js'

const DISPATCHER = 'src/core/relay/dispatcher.ts'
const PROPERTIES = 'test/unit/property/dispatcher.test.ts'
const IN_ORDER = [{ file: PROPERTIES, test: "sends each ordering key's events" }]

/** Mutants for sending multiple events with the same ordering key in one request. */
export const mutantsOfKeyBatches: readonly Mutant[] = [
  {
    name: 'batch-a-key-for-any-publisher',
    breaks: 'a request contains multiple events with the same key although the destination can reorder them',
    file: DISPATCHER,
    find: 'publisher.keepsKeyOrder === true && ',
    replace: '',
    killers: [{ file: PROPERTIES, test: 'respects request limits and batches events' }],
  },
  {
    name: 'charge-the-events-behind-a-refusal',
    breaks: 'events after a rejected event inherit its error or count as delivered before it',
    file: DISPATCHER,
    find: "if (result.kind !== 'accepted') {\n        stoppedKey = key\n      }",
    replace: '',
    killers: IN_ORDER,
  },
  {
    name: 'advance-a-key-within-its-run',
    breaks: "a key's next event becomes ready before the preceding run is fully delivered",
    file: DISPATCHER,
    find: "outcome.kind === 'delivered' && hasFollower",
    replace: 'false',
    killers: IN_ORDER,
  },
  {
    name: 'bisect-past-a-refusal',
    breaks: 'the second half of a request is sent after an event with the same key is rejected in the first half',
    file: 'src/core/relay/bisect.ts',
    find: '!stoppedKeys.has(key)',
    replace: 'true',
    killers: IN_ORDER,
  },
  {
    name: 'put-a-follower-back-last',
    breaks: "an event that didn't fit in a request is overtaken by later events with the same key",
    file: 'src/core/relay/keyed-buffer.ts',
    find: 'unshift(follower)',
    replace: 'push(follower)',
    killers: IN_ORDER,
  },
]
