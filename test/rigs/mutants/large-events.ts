import type { Mutant } from './mutant.js'

const SCHEDULER = 'src/core/relay/large-events.ts'
const DISPATCHER = 'src/core/relay/dispatcher.ts'
const buildKillers = (test: string): Mutant['killers'] => [{ file: 'test/unit/core/large-events.test.ts', test }]

/** These mutants break how destinations share and limit the transfers of large payloads. */
export const mutantsOfLargeEvents: readonly Mutant[] = [
  {
    name: 'unshared-payloads',
    breaks: 'each destination reads its own copy of a payload',
    file: SCHEDULER,
    find: 'if (cached !== undefined) {\n      return cached.payload\n    }',
    replace: '',
    killers: buildKillers('are read once for'),
  },
  {
    name: 'unlimited-reads',
    breaks: 'all destinations read their payloads at the same time',
    file: SCHEDULER,
    find: 'canRead && ',
    replace: '',
    killers: buildKillers('are read about 2 MB at a time'),
  },
  {
    name: 'send-limit-in-a-process',
    breaks: 'a relay process sends only 2 MB at a time',
    file: SCHEDULER,
    find: 'this.context.limitsLargeSends !== true',
    replace: 'false',
    killers: buildKillers('applies only on Lambda'),
  },
  {
    name: 'count-hanging-requests',
    breaks: 'a hanging request blocks other destinations until it times out',
    file: SCHEDULER,
    find: 'COUNTED_MS = 2000',
    replace: 'COUNTED_MS = Infinity',
    killers: buildKillers('lets a hanging destination delay a healthy one'),
  },
  {
    name: 'forget-slow-destinations',
    breaks: 'each request to a slow destination delays the others again',
    file: SCHEDULER,
    find: 'responseMs >= COUNTED_MS',
    replace: 'false',
    killers: buildKillers('remembers slow destinations'),
  },
  {
    name: 'request-limit-for-quick-destinations',
    breaks: 'slow queues fill the request limit and hold a healthy queue to their rate',
    file: SCHEDULER,
    find: ' && !isQuick',
    replace: '',
    killers: buildKillers('keeps a quick queue at its full rate'),
  },
  {
    name: 'quick-destinations-fill-the-request-limit',
    breaks: 'quick queues with a backlog starve a slower queue',
    file: SCHEDULER,
    find: 'if (hasRequestLimit(destination)) {',
    replace: 'if (!destination.sender.isOftenSlow) {',
    killers: buildKillers('keeps sending to a slower queue'),
  },
  {
    name: 'webhooks-use-up-the-send-limit',
    breaks: 'slow webhooks delay other destination types',
    file: SCHEDULER,
    find: 'return otherBytes <',
    replace: 'return otherBytes + oftenSlowBytes <',
    killers: buildKillers('leaves a bus its full rate'),
  },
  {
    name: 'queues-starve-webhooks',
    breaks: 'a webhook is starved while queues are busy',
    file: SCHEDULER,
    find: 'MAX_ACTIVE_BYTES / 4',
    replace: '0',
    killers: buildKillers('keeps sending to a healthy webhook'),
  },
  {
    name: 'webhooks-double-the-send-limit',
    breaks: 'webhooks send another 2 MB while queues are busy',
    file: SCHEDULER,
    find: 'MAX_ACTIVE_BYTES - otherBytes',
    replace: 'MAX_ACTIVE_BYTES',
    killers: buildKillers('keeps sending to a healthy webhook'),
  },
  {
    name: 'webhooks-get-only-their-minimum',
    breaks: 'webhooks send one large event at a time in an otherwise idle relay',
    file: SCHEDULER,
    find: 'MAX_ACTIVE_BYTES - otherBytes',
    replace: '0',
    killers: buildKillers('gives webhooks the whole limit'),
  },
  {
    name: 'small-events-wait-for-large',
    breaks: 'small events wait for the send limit',
    file: DISPATCHER,
    find: 'undefined ? 0 : 1',
    replace: 'undefined ? 0 : Infinity',
    killers: buildKillers('delay small events, even behind'),
  },
  {
    name: 'small-events-starve-large',
    breaks: 'small events take every request while a large event waits',
    file: DISPATCHER,
    find: 'undefined ? 0 : 1',
    replace: 'undefined ? 0 : 0',
    killers: buildKillers('let small events starve a large one'),
  },
]
