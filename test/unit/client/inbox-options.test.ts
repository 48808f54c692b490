import { expect, it } from 'vitest'
import { createInbox, sqsHandler } from '../../../src/client/drivers/sql.js'
import { createEmptyInbox } from '../../support/library/fake-sqs.js'

const inboxOptions = { consumer: 'stock', database: {} }
const createWith = (options: object) => createInbox({ ...inboxOptions, ...options } as never)
const handleWith = (options: object) => sqsHandler(createEmptyInbox(), {}, options)
const pruneWith = (options: object) => createEmptyInbox().prune({ olderThanDays: 30, ...options })

it.each([
  ['ownsUnamedInbox', 'ownsUnnamedInbox', createWith],
  ['retention_days', 'retentionDays', createWith],
  ['schemaName', 'schema', createWith],
  ['reportBatchItemFailure', 'reportBatchItemFailures', handleWith],
  ['onfailure', 'onFailure', handleWith],
  ['singal', 'signal', pruneWith],
])('the %s option is rejected as a misspelling of %s', async (name, intendedName, call) => {
  const result = Promise.resolve().then((): unknown => call({ [name]: true }))

  await expect(result).rejects.toThrow(`unknown option "${name}". Did you mean ${intendedName}?`)
})

it("sqsHandler accepts a shared configuration object with other services' clients", () => {
  expect(handleWith({ sns: {}, sql: {}, logger: {} })).toBeTypeOf('function')
})
