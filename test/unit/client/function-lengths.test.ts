// Currying helpers wait for `length` arguments, so a changed length can silently skip a call. To add a parameter, give it
// a default value.
import { describe, expect, it, vi } from 'vitest'
import * as z from 'zod'
import * as doorbell from '../../../src/client/doorbell/doorbell.js'
import * as dataApi from '../../../src/client/drivers/data-api.js'
import * as deprecatedInbox from '../../../src/compat/inbox.js'
import * as deprecatedWriter from '../../../src/compat/writer.js'
import * as testing from '../../../src/local/testing.js'
import { driverEntryPoints } from '../../support/library/entry-points.js'

function readLengths(holder: object): Record<string, number> {
  const functions = Object.entries(holder).filter(([, value]) => typeof value === 'function')
  return Object.fromEntries(functions.map(([name, value]: [string, () => void]) => [name, value.length]))
}

describe.each(driverEntryPoints)('/%s', (name, library) => {
  it('write has a length of 2', () => {
    expect(readLengths(library.createOutbox())).toEqual({ write: 2 })
  })

  it('exported functions and inbox methods keep their released lengths', () => {
    const createInbox: (options: never) => object = library.createInbox
    const inbox = createInbox({ consumer: 'stock', database: { transaction: vi.fn() } } as never)

    expect(readLengths(inbox)).toEqual({ handle: name === 'sql' ? 3 : 2, once: 3, prune: 1 })
    expect(readLengths(library)).toMatchObject({
      createInbox: 1,
      createOutbox: 1,
      defineEvent: 2,
      eventHandler: 2,
      fromAmqp: 1,
      fromKafka: 1,
      fromSqs: 1,
      fromVerifiedWebhook: 2,
      sqsHandler: 2,
      sqsRecordHandler: 2,
    })
  })
})

const database = dataApi.createDataApiDatabase({
  resourceArn: 'arn:cluster',
  secretArn: 'arn:secret',
  database: 'shop',
})
const inbox = dataApi.createInbox({ consumer: 'stock', database })
const definition = dataApi.defineEvent('OrderCreated', { schema: z.object({}) })
const handlers = { OrderCreated: () => Promise.resolve() }

it.each<[string, object, Record<string, number>]>([
  ['/data-api', dataApi, { createDataApiDatabase: 0, createRdsDataClient: 1, eraseEvents: 2 }],
  ['/doorbell', doorbell, { createDoorbell: 0 }],
  ['/testing', testing, { receivedEvent: 1, recordTransaction: 2, sqsEvent: 1 }],
  ['/writer', deprecatedWriter, { createOutbox: 1, createDataApiDatabase: 1 }],
  ['/inbox', deprecatedInbox, { createInbox: 1, handleOnce: 3 }],
  // oxlint-disable-next-line typescript/no-deprecated -- released programs still use it
  ['a deprecated writer', deprecatedWriter.createOutbox({ database }), { transaction: 2, writeEvents: 2 }],
  ['a database', database, { begin: 1, execute: 2, joinTransaction: 1, transaction: 2 }],
  ['a transaction', database.joinTransaction('id'), { commit: 1, execute: 0, rollback: 0 }],
  ['an event definition', { definition, handler: definition.handler.bind(definition) }, { definition: 2, handler: 1 }],
  [
    'a consumer',
    {
      batch: dataApi.sqsHandler(inbox, handlers),
      record: dataApi.sqsRecordHandler(inbox, handlers),
      event: dataApi.eventHandler(inbox, handlers),
    },
    { batch: 2, record: 2, event: 2 },
  ],
])('the functions of %s keep their released lengths', (_, holder, lengths) => {
  expect(readLengths(holder)).toMatchObject(lengths)
})
