import type { ConsumerReport } from '../../core/optional/consumer-scan.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { readConsumerDeclaration } from '../../store/monitor/consumer-store.js'
import { nullIfUnreadable } from '../../store/shared/check-schema.js'
import type { EventIntent } from '../actions/catalog.js'
import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'

/** Reports each declared consumer that missed events or can't be checked. The events aren't waiting in a queue. */
export function diagnoseConsumers({ consumers = [] }: DeliveryState): readonly Diagnostic[] {
  return consumers.flatMap((report): Diagnostic[] => {
    const { consumer, events, groups, isPartial, unchecked } = report
    const common = { consumer, count: events, groups, isPartial, heals: false, affected: null }
    if (unchecked !== null) {
      return [{ cause: 'consumer-unchecked', ...common, ...unchecked, actions: [] }]
    }
    return events === 0 ? [] : [{ cause: 'events-missed', ...common, actions: planReplays(report) }]
  })
}

/** Returns a notice if this user can't read which consumers to check, or null. Requires the current schema version. */
export async function findDeclarationProblem(executor: SqlExecutor, schema: string): Promise<string | null> {
  const isReadable = await readConsumerDeclaration(executor, schema).then(() => true, nullIfUnreadable)
  if (isReadable === true) {
    return null
  }

  const cause = `this user cannot read ${schema}.meta.expected_consumers`
  return `missed events are not checked because ${cause}. Grant the user SELECT on that column`
}

/** Returns one replay per destination. Each covers all event types because separate replays would reorder a key. */
function planReplays({ groups, isPartial }: ConsumerReport): readonly EventIntent[] {
  const destinations = [...new Set(groups.map(({ destination }) => destination))].toSorted()
  return destinations.map((destination) => {
    const delivered = groups.filter((group) => group.destination === destination)
    const fromMs = Math.min(...delivered.map((group) => group.fromMs))
    const untilMs = Math.max(...delivered.map((group) => group.untilMs))
    return { action: 'replay', filter: isPartial ? { destination, fromMs } : { destination, fromMs, untilMs } }
  })
}
