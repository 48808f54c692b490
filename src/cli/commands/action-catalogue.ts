import { eventActions, retryAction } from '../../operations/actions/catalogue.js'
import type { ActionCommand } from './action.js'

const id = '0197f3a2-7c1e-7d33-9a3b-6f0c8a1b2c3d'

/** Lists the commands that change events, with the examples for their help. */
export const actionCommands: readonly ActionCommand[] = [
  {
    action: 'retry',
    ...retryAction,
    examples: [
      ['outbox retry --error Webhook400 --dry-run', 'count the matching events'],
      ['outbox retry --destination queue --status failed --reason "its policy is corrected"', 'only the failed events'],
      ['outbox retry --destination queue --status pending --reason "it is back"', 'do not wait after an outage'],
    ],
  },
  {
    action: 'send',
    ...eventActions.send,
    examples: [[`outbox send --id ${id} --reason "the customer waits"`, 'send a scheduled event early']],
  },
  {
    action: 'redrive',
    ...eventActions.redrive,
    isHidden: true,
    examples: [['outbox redrive --destination queue --reason "its policy is corrected"', 'retry the failed events']],
  },
  {
    action: 'reroute',
    ...eventActions.reroute,
    examples: [
      ['outbox reroute --destination old --to bus --reason "old is gone"', 'events of a destination that was removed'],
      ['outbox reroute --destination "" --to bus --reason "nobody wanted them"', 'events without a route'],
    ],
  },
  {
    action: 'release',
    ...eventActions.release,
    examples: [['outbox release --key customer-7 --reason "may come out of order"', 'unblock an ordering key']],
  },
  {
    action: 'discard',
    ...eventActions.discard,
    examples: [
      [`outbox discard --id ${id} --dry-run`, 'preview the action'],
      [`outbox discard --id ${id} --reason "sent by hand"`, 'drop the event without delivering it'],
    ],
  },
  {
    action: 'acknowledge',
    ...eventActions.acknowledge,
    examples: [['outbox acknowledge --destination partner --reason "down until Monday"', 'stop the alarm; delivery continues']],
  },
  {
    action: 'replay',
    ...eventActions.replay,
    examples: [
      ['outbox replay --type OrderPaid --from 2026-11-29T10:00:00Z --dry-run', 'count the matching events'],
      ['outbox replay --type OrderPaid --to reports --reason "new consumer"', 'replay to one destination'],
      [`outbox replay --id ${id} --again --reason "its effect was lost"`, 'make inbox consumers process it again'],
      [`outbox replay --id ${id} --status discarded --reason "wanted after all"`, 'undo a discard'],
    ],
  },
]
