import { expect, test } from 'vitest'
import { type ConsoleContext, handleCall } from '../../../src/console/handlers.js'
import { serveConsole } from '../../../src/console/router.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { startConsumerRig } from '../../support/database/consumer-rig.js'

const rig = await startConsumerRig('console_consumers')
const database = rig.executor as SqlDatabase
const context: ConsoleContext = { database, databaseName: 'shop', schema: 'outbox', actor: 'ann', mayWrite: true }

test("only the payload call returns a consumer's error message", async () => {
  const [id = ''] = await rig.deliver()
  await rig.fail(id)

  const replies = [
    await handleCall(context, 'now', {}),
    await handleCall(context, 'event', { id }),
    await handleCall(context, 'consumerOutcomes', { rows: [{ id, destination: 'stock' }] }),
    await handleCall(context, 'consumerEvents', { filter: { consumer: 'stock', state: 'open' }, limit: 10 }),
  ].map((reply) => JSON.stringify(reply))
  const { answer } = await handleCall(context, 'payload', { id })

  expect(replies.filter((reply) => reply.includes('TypeError'))).toHaveLength(4)
  expect(replies.join()).not.toContain('Ada')
  expect(answer.errorMessages).toEqual([{ consumer: 'stock', errorCode: 'TypeError', message: 'no stock for Ada' }])
})

test("a group's discard leaves other locations, and failures that began after its preview", async () => {
  const ids = await rig.deliver('Placed', 3)
  await rig.fail(ids[0], { location: 'stock.mjs:4:92' })
  await rig.fail(ids[1], { location: 'stock.mjs:9:1' })
  await rig.query("UPDATE outbox.consumer_failures SET first_at = first_at - INTERVAL '60' SECOND")
  const group = { consumer: 'stock', errorCode: 'TypeError', location: 'stock.mjs:4:92' }
  const { answer: preview } = await handleCall(context, 'previewConsumerDiscard', { filter: group })
  await rig.fail(ids[2], { location: 'stock.mjs:4:92' })

  const filter = { ...group, failedUntilMs: preview.failedUntilMs - 30_000 }
  await handleCall(context, 'discardForConsumer', { filter, limit: 10, reason: 'a test' })

  expect(preview.events).toBe(1)
  expect(await rig.readStates(ids)).toEqual(['discarded', 'failing', 'failing'])
})

test.each(['discardForConsumer', 'retryConsumer'])('a read-only console rejects %s', async (name) => {
  const headers = { host: 'localhost', origin: 'http://localhost' }
  const request = { method: 'POST', path: `/api/${name}`, headers, body: Buffer.from('{}') }

  const response = await serveConsole({ ...context, mayWrite: false }, null, request)

  expect(response).toMatchObject({ status: 403, body: expect.stringContaining('read-only') as string })
})
