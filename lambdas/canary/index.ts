import { nextEventId } from '../../src/client/writer/event-id.js'
import { canarySettings } from '../../src/config/settings.js'
import { canary, type CanaryReport } from '../../src/core/relay/canary.js'
import { systemClock } from '../../src/platform/system-clock.js'
import { detectEngineName } from '../../src/store/shared/engine-name.js'
import { writingOn } from '../../src/store/writing.js'
import { createHandler, type HandlerContext, type Invocation } from '../handler.js'
import { ringRelay } from '../wake-ups.js'

/**
 * Writes canary events on a schedule, like a service would, and measures their latency when an EventBridge rule routes
 * them back.
 *
 * Skips the schema check because the canary's database user only has permission to insert.
 */
export const handler = createHandler({
  name: 'canary',
  settings: canarySettings,
  requiresSchema: false,
  create: (context) => (invocation) => runCanary(context, invocation),
})

function runCanary(
  { settings, database, telemetry }: HandlerContext<typeof canarySettings>,
  { event, deadline }: Invocation,
): Promise<CanaryReport> {
  const { installation, destinations, schema } = settings
  return canary({
    event,
    installation,
    destinations,
    async write(events) {
      const rows = events.map((canaryEvent) => ({ ...canaryEvent, id: nextEventId() }))
      const engineWriter = writingOn[await detectEngineName(database, { deadline })]
      await engineWriter.insertEvents(
        async (statement) => (await database.execute(statement, { deadline })).rows,
        rows,
        schema,
      )
      await ringRelay(settings.relayFunction, deadline, telemetry)
    },
    clock: systemClock,
    telemetry,
  })
}
