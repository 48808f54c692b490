// Tests advice in the manual where skipping a step would lose an event or an effect.
import { readFileSync } from 'node:fs'
import { RDSData } from '@aws-sdk/client-rds-data'
import { afterAll, expect, test } from 'vitest'
import { createOutbox } from '../../src/client/drivers/data-api.js'
import { blocksBelow, fillInPlaceholders } from '../support/commands/manual-steps.js'
import { installEmptyInbox } from '../support/database/pruning.js'
import { startQueueRigWithDataApi } from '../support/database/engine-data-api.js'
import { failed, ids } from '../support/database/queue-rig.js'

const { api, rig } = await startQueueRigWithDataApi()
await rig.reset(['topic', 'bus'], [{ eventType: '*', to: ['topic', 'bus'] }])
await installEmptyInbox(rig.engine, rig)

const readSection = (document: string, heading: string) =>
  readFileSync(document, 'utf8').split(`\n${heading}\n`)[1]!.split('\n## ')[0]!

test('a discarded event can be replaced at one destination using a new idempotency key', async () => {
  const write = (fields: object) =>
    api
      .databaseAs()
      .transaction((tx) => createOutbox().write(tx, [{ eventType: 'InvoiceIssued', payload: {}, ...fields }]))
  const original = await write({ idempotencyKey: 'invoice-7' })
  await rig.settle('topic', await rig.claim('topic'), failed)
  expect(await rig.act('discard', { destination: 'topic' })).toBe(1)

  await expect(write({ idempotencyKey: 'invoice-7', destination: 'topic' })).rejects.toMatchObject({
    eventId: original[0],
  })
  const replacement = await write({ idempotencyKey: 'invoice-7-corrected', destination: 'topic' })

  expect([ids(await rig.claim('topic')), ids(await rig.claim('bus'))]).toEqual([replacement, original])
})

const guide = ['docs/guide/plain-sql.md', '## Consume an event once'] as const
const recordSql = blocksBelow(...guide, 'sql').find((sql) =>
  sql.includes(rig.engine === 'mysql' ? '-- MySQL' : '-- PostgreSQL'),
)!
// If the guide doesn't link to the settings, the reader keeps the SDK's default.
const settings = readSection(...guide).includes('#the-sdks-retries')
  ? readSection('docs/guide/plain-sql.md', "## The SDK's retries")
  : ''
const maxAttempts = Number(/new RDSData\(\{ maxAttempts: (\d+) \}\)/.exec(settings)?.[1] ?? 3)
const client = new RDSData({ ...api.clientConfig, maxAttempts })
afterAll(() => client.destroy())

const cluster = { resourceArn: api.resourceArn, secretArn: api.secretArn }
const target = { ...cluster, database: api.database }
await client.executeStatement({ ...target, sql: 'CREATE TABLE effects (event_id varchar(50))' })

/** Returns true if the message may be deleted. */
async function deliver(id: string): Promise<boolean> {
  const { transactionId } = await client.beginTransaction(target)
  const execute = (sql: string) => client.executeStatement({ ...target, transactionId, sql })
  try {
    const { numberOfRecordsUpdated } = await execute(fillInPlaceholders(recordSql, { 'event id': id }))
    if (numberOfRecordsUpdated === 1) {
      await execute(`INSERT INTO effects VALUES ('${id}')`)
    }
    await client.commitTransaction({ ...cluster, transactionId })
    return true
  } catch {
    await client.rollbackTransaction({ ...cluster, transactionId }).catch(() => undefined)
    return false
  }
}

test.for([
  ['the record', { match: 'inbox_events' }],
  ['the effect', { match: 'INTO effects' }],
  ['the commit', { operation: 'CommitTransaction' }],
] as const)(
  "the guide's plain SQL consumer applies an event's effect once if a Data API response is lost (call: %s)",
  async ([id, call]) => {
    api.inject({ ...call, fault: { kind: 'drop-reply' } })
    expect((await deliver(id)) || (await deliver(id))).toBe(true)

    const { records } = await client.executeStatement({
      ...target,
      sql: `SELECT 1 FROM effects WHERE event_id = '${id}'`,
    })
    expect(records).toHaveLength(1)
  },
)
