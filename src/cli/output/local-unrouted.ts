import { setTimeout as sleep } from 'node:timers/promises'
import type { SqlDatabase } from '../../core/ports/index.js'
import { usingDatabase } from '../../db/using-database.js'
import type { LocalStackDescription } from '../../local/stack.js'
import { readDeliveryState } from '../../operations/diagnostics/delivery-state.js'
import { diagnose } from '../../operations/diagnostics/diagnose.js'
import { describeDiagnostic, type DiagnosticText } from '../../operations/format/diagnostic-text.js'
import { createOutboxStore } from '../../store/relay/outbox-store.js'

const CHECK_INTERVAL_MS = 2_000
/** Keeps a locked table or a stopped database from blocking the shutdown. */
const QUERY_TIMEOUT_MS = 3_000

/**
 * Reports each event type without a route and each unknown destination once. The relay never claims these events, so
 * it doesn't log them.
 *
 * @returns a function that stops watching after a final check, which covers a command that exits right after writing
 */
export function watchUnroutedEvents(stack: LocalStackDescription, print: (line: string) => void): () => Promise<void> {
  const stop = new AbortController()
  const reportedTitles = new Set<string>()
  // Bypass the Data API so that the check doesn't affect call counts or use up injected faults.
  const options = { kind: 'direct', url: stack.databaseUrl, defaultDeadlineMs: QUERY_TIMEOUT_MS } as const

  async function watch(): Promise<void> {
    let isLastCheck = false
    while (!isLastCheck) {
      isLastCheck = await sleep(CHECK_INTERVAL_MS, false, { signal: stop.signal }).catch(() => true)

      // Ignore failures because a test can stop the database or drop the schema.
      const problems = await usingDatabase(options, (database) => readProblems(database, stack.schema)).catch(() => [])
      for (const { title } of problems.filter((problem) => !reportedTitles.has(problem.title))) {
        reportedTitles.add(title)
        print(`outbox: ${title}. Check the spelling, or add it to your --config file and restart`)
      }
    }
  }

  const watching = watch()
  return () => {
    stop.abort()
    return watching
  }
}

async function readProblems(database: SqlDatabase, schema: string): Promise<readonly DiagnosticText[]> {
  const backlogs = await createOutboxStore(database, { schema }).backlog()
  if (!backlogs.some(({ configured, due }) => !configured && due > 0)) {
    return []
  }

  const state = await readDeliveryState(database, schema)
  const { nowMs } = state
  return diagnose(state).flatMap((diagnostic) => {
    if (diagnostic.cause === 'no-route') {
      return diagnostic.eventTypes.map((type) => describeDiagnostic({ ...diagnostic, eventTypes: [type] }, nowMs))
    }
    return diagnostic.cause === 'destination-not-configured' ? [describeDiagnostic(diagnostic, nowMs)] : []
  })
}
