// Measures how well one relay keeps its requests in flight while its calls go through the Data API.
import { setTimeout as pause } from 'node:timers/promises'
import { openDatabase } from '../../src/db/open-database.js'
import type { DatabaseHandle } from '../../src/db/shared/handle.js'
import type { LocalStackDescription } from '../../src/local/stack.js'
import { startOutbox } from '../../test/support/commands/outbox-command.js'
import { build } from '../../scripts/build.mjs'
import { CALL_MS, REQUEST_MS, PAYLOAD } from '../../test/support/load/workload.js'
import { measureDrainRate, createRelayContestant } from '../support/contestants.js'
import { install, openOutboxes, RELEASE, type Schema } from '../support/outboxes.js'
import { interleave, type Suite } from '../support/suite.js'

/** The theoretical limit with eight concurrent requests of ten events each. */
const MAX_EVENTS_PER_SECOND = (8 * 10 * 1000) / REQUEST_MS

export const suite: Suite = async (context) => {
  await build()

  // Run the Data API in a separate process so that it doesn't delay the sink's timers.
  const local = startOutbox(['local', '--relays', '0', '--port', '0', '--json'])
  context.atEnd(() => {
    local.signal('SIGTERM')
    return local.ended
  })

  const stack = JSON.parse(await local.firstLine) as LocalStackDescription
  const outboxes = await openOutboxes('postgres', stack.databaseUrl, context)
  await outboxes.query('DROP SCHEMA outbox CASCADE')
  for (const schema of ['outbox', 'released'] as const) {
    await install('postgres', stack.databaseUrl, schema)
  }

  const count = context.size(20_000)
  const drain = (schema: Schema, keys: number) => async (): Promise<number> => {
    const relay = await createRelayContestant(schema, {
      requestMs: REQUEST_MS,
      open: () => openDatabaseWithLatency(stack),
    })({
      ...outboxes,
      payload: PAYLOAD,
      keys,
    })
    await relay.write(count)
    return measureDrainRate(relay, count)
  }

  const rates = await interleave(context, {
    unkeyed: drain('outbox', 0),
    releasedUnkeyed: drain('released', 0),
    keyed: drain('outbox', 1000),
    releasedKeyed: drain('released', 1000),
  })

  const common = { unit: 'events/s', baseline: { name: 'the ceiling', value: MAX_EVENTS_PER_SECOND } }
  return [
    { ...common, measure: 'Data API, no keys', value: rates.unkeyed, target: { atLeast: 0.9 } },
    { ...common, measure: `the same with ${RELEASE.name}`, value: rates.releasedUnkeyed },
    { ...common, measure: 'Data API, 1,000 keys', value: rates.keyed, target: { atLeast: 0.8 } },
    { ...common, measure: `the same with ${RELEASE.name}`, value: rates.releasedKeyed },
  ]
}

function openDatabaseWithLatency({
  endpoint,
  region,
  resourceArn,
  secretArn,
  database,
}: LocalStackDescription): DatabaseHandle {
  const clientOptions = { endpoint, region, credentials: { accessKeyId: 'local', secretAccessKey: 'local' } }
  const handle = openDatabase({ kind: 'data-api', resourceArn, secretArn, database, clientOptions })
  return { ...handle, execute: (...call) => pause(CALL_MS).then(() => handle.execute(...call)) }
}
