import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, inject, test } from 'vitest'
import { startOutbox } from '../support/commands/outbox-command.js'
import { createTestFolder } from '../support/commands/temporary-folder.js'

/** Writes a misspelled type, and then more events just before it exits. */
const service = `
  import { createDataApiDatabase, createOutbox } from 'aurora-outbox-relay/data-api'
  const write = (...events) =>
    createDataApiDatabase().transaction((tx) => createOutbox().write(tx, events.map((event) => ({ ...event, payload: {} }))))

  process.once('SIGTERM', async () => {
    await write({ eventType: 'ParcelSnet' }, { eventType: 'ParcelLost' }, { eventType: 'ParcelSent', destination: 'parcles' })
    process.exit()
  })
  setInterval(() => {}, 1000)
  await write({ eventType: 'ParcelSent' }, { eventType: 'ParcelSnet' })`

test('outbox local reports each unrouted type and unknown destination once', async () => {
  const engine = (inject('mysqlUrl') as string | undefined) === undefined ? 'postgres' : 'mysql'
  const folder = createTestFolder()
  const configFile = path.join(folder, 'outbox.json')
  const destinations = { parcels: { type: 'sqs', create: {} } }
  writeFileSync(configFile, JSON.stringify({ destinations, routes: [{ eventType: 'ParcelSent', to: 'parcels' }] }))

  const flags = ['--engine', engine, '--relays', '0', '--config', configFile]
  const command = startOutbox(['local', ...flags, '--', process.execPath, '--input-type=module', '-e', service])
  try {
    await expect.poll(() => command.seen('no route').then(() => true)).toBe(true)
  } finally {
    command.signal('SIGTERM')
  }
  const { out, err } = await command.ended

  expect(err.match(/(?<=no route for .*)Parcel\w+/g)).toEqual(['ParcelSnet', 'ParcelLost'])
  expect(err).toContain('"parcles" is not configured')
  expect(out).toBe('')
})
