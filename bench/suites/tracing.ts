// Measures what tracing adds to the CPU time of the built relay handler. Every event has a sampled trace context.
import { createServer } from 'node:http'
import { listen } from '../../scripts/support/ports.js'
import { startHandlers } from '../support/handlers.js'
import { interleave, type Suite } from '../support/suite.js'

const HEADERS = '{"traceparent":"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"}'

export const suite: Suite = async (context) => {
  const { write, empty, query, startRelay } = await startHandlers(context)

  let exportCount = 0
  const collector = createServer((request, response) => {
    exportCount += 1
    request.resume().on('end', () => response.end())
  })

  const OTEL_EXPORTER_OTLP_ENDPOINT = await listen(collector, context)

  const count = context.size(20_000)
  await query(`ALTER TABLE outbox.events ALTER headers SET DEFAULT '${HEADERS}'`)

  const createContestant = async (environment = {}): Promise<() => Promise<number>> => {
    const relay = await startRelay('outbox', environment)
    return async () => {
      await empty('outbox')
      await write('outbox', count)

      const { delivered, cpuUs } = await relay()
      if (delivered !== count) {
        throw new Error(`${delivered} of ${count} events were delivered`)
      }
      return cpuUs / count
    }
  }

  const { off, on } = await interleave(context, {
    off: await createContestant(),
    on: await createContestant({ OTEL_EXPORTER_OTLP_ENDPOINT }),
  })
  if (exportCount === 0) {
    throw new Error('no spans were exported')
  }

  return [
    {
      measure: "the relay's CPU time for an event, with a span for each",
      unit: 'µs',
      value: on,
      baseline: { name: 'tracing off', value: off },
    },
  ]
}
