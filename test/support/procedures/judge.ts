// Compares what took effect on each consumer with the shop's committed events.
import { Arrivals, judgeDeliveries } from '../deliveries/judge.js'
import type { Consumer } from './consumer.js'
import type { Incident } from './row.js'
import type { Shop, ShopEvent } from './shop.js'

/** Returns one line per consumer and type of violation. */
export function judge({ committed, targets }: Shop, { intended, reorderedAt = [] }: Incident): string[] {
  return Object.values(targets.consumers).flatMap((consumer) => {
    const expectedEvents = committed.filter((event) => (intended?.(event) ?? event.consumers).includes(consumer.name))
    const isExcused = reorderedAt.includes(consumer.name)
    return Object.entries(countViolations(consumer, expectedEvents, committed))
      .filter(([kind, count]) => count > 0 && !(isExcused && kind === 'out of order'))
      .map(([kind, count]) => `${consumer.name}: ${count} ${kind}, of ${expectedEvents.length} events`)
  })
}

function countViolations(
  { name, effects, keepsOrder }: Consumer,
  expectedEvents: readonly ShopEvent[],
  committed: readonly ShopEvent[],
) {
  const arrivals = new Arrivals()
  for (const { data } of effects) {
    arrivals.record(String(data.n), name)
  }

  const findArrival = ({ n }: ShopEvent) => arrivals.of(String(n), name)
  const { figures } = judgeDeliveries(
    expectedEvents.map((event) => ({
      id: String(event.n),
      destination: name,
      key: keepsOrder && event.isScheduled !== true ? (event.key ?? null) : null,
      arrival: findArrival(event),
    })),
  )

  const expectedSet = new Set(expectedEvents)
  return {
    lost: figures.lost,
    'not meant for it': committed.filter((event) => findArrival(event) !== undefined && !expectedSet.has(event)).length,
    // With an inbox, these came under a new id or with --again, or their records were gone.
    'handled twice': figures.duplicates,
    'out of order': figures.outOfOrder,
  }
}
