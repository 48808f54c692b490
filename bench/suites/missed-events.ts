// Measures one page of the monitor's search for missed events, with 100,000 and 1,000,000 delivered events. Fails if
// the number of rows that it reads grows by more than 50%.
import type { MissedEventsPage } from '../../src/core/ports/index.js'
import { createConsumerStore } from '../../src/store/monitor/consumer-store.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { installEmptyInbox } from '../../test/support/database/pruning.js'
import { countReadsOf, startCountedDatabase } from '../support/counted-database.js'
import { addHandledEvents, measureMs, START_MS } from '../support/handled-events.js'
import { engineTitles } from '../support/outboxes.js'
import { formatNumber } from '../support/report.js'
import { interleave, type Result, type Suite, type SuiteContext } from '../support/suite.js'

const SMALL_HISTORY_EVENTS = 100_000

export const suite: Suite = async (context) => {
  return [...(await measure('postgres', context)), ...(await measure('mysql', context))]
}

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const connection = await startCountedDatabase(engine, context)
  const { executor, query } = connection
  await installEmptyInbox(engine, connection)

  const store = createConsumerStore(executor, 'outbox')
  const search = (name: string) => (): Promise<MissedEventsPage> => {
    const consumer = { name, types: [{ eventType: 'OrderPlaced', sinceMs: 0 }] }
    return store.findMissedEvents({ consumer, fromMs: START_MS, untilMs: Date.now() })
  }
  const [healthy, broken] = [search('stock'), search('absent')]

  const [small, large] = [context.size(SMALL_HISTORY_EVENTS), context.size(10 * SMALL_HISTORY_EVENTS)]
  await addHandledEvents(engine, query, { from: 0, until: small })
  const smallReads = await countReadsOf(engine, query, healthy)
  await addHandledEvents(engine, query, { from: small, until: large })
  const largeReads = await countReadsOf(engine, query, healthy)

  const timesMs = await interleave(context, { healthy: () => measureMs(healthy), broken: () => measureMs(broken) })
  const title = engineTitles[engine]
  return [
    {
      measure: `${title}, rows read by a page`,
      unit: 'rows',
      value: largeReads,
      baseline: { name: `at ${formatNumber(small)} events`, value: smallReads },
      target: { atMost: 1.5 },
      isGuarantee: small >= SMALL_HISTORY_EVENTS,
    },
    {
      measure: `${title}, a page in which every event is missed`,
      unit: 'ms',
      value: timesMs.broken,
      baseline: { name: 'none is missed', value: timesMs.healthy },
    },
  ]
}
