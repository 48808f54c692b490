// Fans events out to SQS, Kafka, RabbitMQ and a webhook while relays and brokers fail: docs/contributing/chaos.md.
import { parseArgs } from 'node:util'
import { runScript } from '../../../../scripts/support/script.js'
import { wholeNumber } from '../options.js'
import { runFanOut, findFanOutViolations } from './rig.js'

const usage = 'npm run rig -- chaos/fan-out [--events 50000] [--keys 1000] [--relays 2]'

await runScript('fan-out', async (tools) => {
  const string = { type: 'string' } as const
  const { values } = parseArgs({ options: { events: string, keys: string, relays: string, help: { type: 'boolean' } } })
  if (values.help === true) {
    return { lines: [usage], violations: [] }
  }

  const options = {
    events: wholeNumber('events', values.events, { min: 16, max: 1_000_000 }) ?? 50_000,
    keys: wholeNumber('keys', values.keys, { min: 1, max: 1_000_000 }) ?? 1000,
    relays: wholeNumber('relays', values.relays, { min: 1, max: 64 }) ?? 2,
  }

  const result = await runFanOut(options, tools)
  const { destinations, relaysKilled } = result
  console.table(destinations)
  return {
    lines: [JSON.stringify({ ...options, destinations, relaysKilled })],
    violations: findFanOutViolations(result),
  }
})
