// Reports what `replay --missed-by` omits. It never affects which events are sent (ADR 62).
import type { DeclaredConsumer } from '../../core/model/consumer-declaration.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { pluralize } from '../../platform/text.js'
import { searchUnrecorded } from '../../store/actions/action-pages.js'
import { readConsumerDeclaration } from '../../store/monitor/consumer-store.js'
import { nullIfUnreadable } from '../../store/shared/check-schema.js'
import type { ActionFilter } from '../../store/shared/engine-port.js'
import { formatTime } from '../format/consumer-text.js'
import { atLeast, quoteUnlessPlain } from '../format/text.js'

const EARLY_EVENTS_LINK = '(docs/operate/runbook.md#early-events)'

/** Human-readable text. The fields are set only for a replay. */
export interface RepairLimits {
  readonly notes?: readonly string[]
  readonly warnings?: readonly string[]
}

/** Names the types that a repair covers, and counts the unrecorded events in each type's grace period. */
export async function readRepairLimits(
  executor: SqlExecutor,
  schema: string,
  { missedBy }: ActionFilter,
): Promise<RepairLimits> {
  const declaration =
    missedBy === undefined ? null : await readConsumerDeclaration(executor, schema).catch(nullIfUnreadable)
  const consumer = declaration?.consumers.find(({ name }) => name === missedBy)
  if (declaration === null || consumer === undefined) {
    return {}
  }

  const notes = [describeCoverage(consumer)]
  const warnings: string[] = []
  for (const { startMs, types } of groupByStart(consumer)) {
    const period = { fromMs: startMs - declaration.afterSeconds * 1000, untilMs: startMs }
    const delivered = `delivered between ${formatTime(period.fromMs)} and ${formatTime(startMs)}, before the check started`
    // A failed search must not prevent the repair.
    const result = await searchUnrecorded(executor, schema, { ...consumer, types }, period).catch(() => null)

    if (result !== null && result.ids.length > 0) {
      const count = atLeast(result) + pluralize(result.ids.length, 'unrecorded event')
      const limit = result.isPartial ? ' The search stopped early.' : ''
      warnings.push(
        `found ${count} ${delivered}, such as ${result.ids[0]}.${limit} This replay omits those deliveries. ` +
          `If the consumer needs them, send them first ${EARLY_EVENTS_LINK}`,
      )
    } else if (result === null || result.isPartial) {
      const outcome = result === null ? 'failed' : 'stopped early without finding any'
      notes.push(`the search for unrecorded events ${delivered}, ${outcome} ${EARLY_EVENTS_LINK}`)
    }
  }
  return { notes, warnings }
}

function describeCoverage(consumer: DeclaredConsumer): string {
  const groups = groupByStart(consumer).map(({ startMs, types }) => {
    const names = types.map(({ eventType }) => quoteUnlessPlain(eventType))
    return `${names.join(', ')} since ${formatTime(startMs)}`
  })
  return (
    `this replay covers only the declared types of ${JSON.stringify(consumer.name)}: ${groups.join('; ')}. ` +
    'The alarm clears even if other types or earlier events are still missing. The replay repeats any work that the consumer did ' +
    'under another inbox name or event ID (docs/operate/runbook.md#limits-of-the-repair)'
  )
}

/** Groups a consumer's types by when their check started, oldest first. */
function groupByStart({ types }: DeclaredConsumer): { startMs: number; types: DeclaredConsumer['types'] }[] {
  const starts = [...new Set(types.map(({ sinceMs }) => sinceMs))].sort((a, b) => a - b)
  return starts.map((startMs) => ({ startMs, types: types.filter(({ sinceMs }) => sinceMs === startMs) }))
}
