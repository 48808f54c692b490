import { eventActions, retryAction } from '../../operations/actions/catalog.js'
import type { ActionCommand } from './action.js'

const EXAMPLE_ID = '0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d'

/** Lists the commands that change events, with the examples for their help. */
export const actionCommands: readonly ActionCommand[] = [
  {
    action: 'retry',
    ...retryAction,
    description: "Retry failed or pending events immediately, or a consumer's dead letters.",
    atConsumer: { description: "move all of this consumer's dead letters back to its queue", states: [] },
    examples: [
      ['outbox retry --error Webhook400 --dry-run', 'count the matching events'],
      ['outbox retry --destination queue --status failed --reason "fixed"', 'only the failed events'],
      ['outbox retry --destination queue --status pending --reason "it is back"', 'skip the backoff after an outage'],
      ['outbox retry --consumer stock --reason "fixed"', "move a consumer's dead letters back to its queue"],
    ],
  },
  {
    action: 'send',
    ...eventActions.send,
    examples: [[`outbox send --id ${EXAMPLE_ID} --reason "customer request"`, 'send a scheduled event early']],
  },
  {
    action: 'redrive',
    ...eventActions.redrive,
    isHidden: true,
    examples: [['outbox redrive --destination queue --reason "fixed"', 'retry the failed events']],
  },
  {
    action: 'reroute',
    ...eventActions.reroute,
    examples: [
      ['outbox reroute --destination old --to bus --reason "old is gone"', 'events for a removed destination'],
    ],
  },
  {
    action: 'release',
    ...eventActions.release,
    examples: [
      [
        'outbox release --key customer-7 --destination queue --reason "may come out of order"',
        'unblock an ordering key',
      ],
    ],
  },
  {
    action: 'discard',
    ...eventActions.discard,
    atConsumer: {
      description: 'make this consumer skip delivered events instead; a filter or --all selects its failures',
      states: ['failing', 'gave-up', 'unhandled'],
    },
    examples: [
      [
        'outbox discard --type OrderPaid --written-from 3h --written-until 2h --dry-run',
        'count events in a time range',
      ],
      [`outbox discard --id ${EXAMPLE_ID} --destination bus --reason invalid`, 'discard it at one destination'],
      [`outbox discard --id ${EXAMPLE_ID} --consumer stock --reason invalid`, 'make a consumer skip it'],
      ['outbox discard --consumer stock --error TypeError --dry-run', "count a consumer's failures with one error"],
    ],
  },
  {
    action: 'acknowledge',
    ...eventActions.acknowledge,
    examples: [
      ['outbox acknowledge --destination partner --reason "down until Monday"', 'stop the alarm; delivery continues'],
    ],
  },
  {
    action: 'replay',
    ...eventActions.replay,
    examples: [
      ['outbox replay --type OrderPaid --from 2026-11-29T10:00:00Z --dry-run', 'count the matching events'],
      [
        'outbox replay --destination bus --type OrderPlaced --type OrderPaid --to reports --reason "new consumer"',
        'backfill two types in order',
      ],
      ['outbox replay --destination stock --from 1h --reason "queue was purged"', 'replay to one destination only'],
      ['outbox replay --missed-by stock --to stock --dry-run', "count a consumer's missed events"],
      [
        `outbox replay --id ${EXAMPLE_ID} --destination queue --again --reason lost`,
        'make inbox consumers process it again',
      ],
      [`outbox replay --id ${EXAMPLE_ID} --destination queue --status discarded --reason wanted`, 'undo a discard'],
    ],
  },
]
