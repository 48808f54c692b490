import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { schemaVersion } from '../../src/store/shared/check-schema.js'
import { schemaSql } from '../../src/store/migrate/schema-sql.js'
import { operatorRig } from '../support/commands/operator-rig.js'
import { runOutbox } from '../support/commands/outbox-command.js'
import { createTestFolder } from '../support/commands/temporary-folder.js'

const { run, query, api, environment } = await operatorRig()

test("outbox migrate --config records a destination's queue URL in the database that the file specifies", async () => {
  const folder = createTestFolder()
  const file = path.join(folder, 'outbox.json')

  const cluster = { clusterArn: api.resourceArn, secretArn: api.secretArn, database: api.database }
  const orders = { type: 'sqs', queueArn: 'arn:aws:sqs:us-east-1:000000000000:orders' }
  await writeFile(file, JSON.stringify({ cluster, destinations: { orders } }))
  const withoutOutbox = Object.fromEntries(Object.entries(environment).filter(([name]) => !name.startsWith('OUTBOX_')))

  expect(await runOutbox(['migrate', '--config', file], withoutOutbox)).toMatchObject({ code: 0 })
  expect(await query(`SELECT target FROM outbox.destinations WHERE name = 'orders'`)).toEqual([
    { target: 'https://sqs.us-east-1.amazonaws.com/000000000000/orders' },
  ])
})

test('outbox migrate --config keeps a renamed destination paused and moves its backlog to the new name', async () => {
  const folder = createTestFolder()
  const file = path.join(folder, 'outbox.json')

  const migrateDestination = async (name: string) => {
    const queue = { type: 'sqs', queueArn: 'arn:aws:sqs:us-east-1:000000000000:billing' }
    const other = { ...queue, queueArn: `${queue.queueArn}-other` }
    const routes = [{ eventType: '*', to: name }]
    await writeFile(file, JSON.stringify({ destinations: { [name]: queue, billing2: other }, routes }))
    expect(await run('migrate', '--config', file, '--secret-arn', api.secretArn)).toMatchObject({ code: 0, err: '' })
  }
  const write = () =>
    query(`INSERT INTO outbox.events (event_type, destination, payload) VALUES ('Renamed', 'billing', '{}')`)

  await migrateDestination('billing')
  await write()
  await run('pause', '--destination', 'billing', '--reason', 'maintenance')

  await migrateDestination('invoices')
  expect(await query(`SELECT destination FROM outbox.queue WHERE event_type = 'Renamed'`)).toEqual([
    { destination: 'invoices' },
  ])

  await write()
  const { out } = await run('status')
  expect(out).toMatch(
    /paused by a deployment[^]*former name billing.*maintenance[^]*outbox resume --destination invoices/,
  )
  expect(out).toContain('outbox reroute --destination billing --to invoices')

  await query('DELETE FROM outbox.queue')
})

test('outbox migrate --print --from prints an upgrade script only for a released schema version', async () => {
  expect((await run('migrate', '--print', '--from', '3')).out).toBe(schemaSql({ schema: 'outbox', from: 3 }))
  expect((await run('migrate', '--print', '--from', '2')).err).toContain(
    `--from is 2. It must be a schema version from 3 to ${schemaVersion}`,
  )
  expect((await run('migrate', '--from', '3')).err).toContain('--print is not set')
})

test('outbox migrate --config warns if two destinations send different formats to the same queue', async () => {
  const folder = createTestFolder()
  const file = path.join(folder, 'outbox.json')
  const second = { type: 'sqs', queueArn: 'arn:aws:sqs:us-east-1:000000000000:shipping' }
  const destinations = { shipping: { ...second, format: 'raw' }, second }
  await writeFile(file, JSON.stringify({ destinations, routes: [{ eventType: '*', to: 'shipping' }] }))

  const { code, err } = await run('migrate', '--config', file, '--secret-arn', api.secretArn)

  expect(code).toBe(0)
  expect(err).toContain('"second" uses the cloudevents format, but "shipping" sends raw to the same target')
})
