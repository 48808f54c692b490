import { expect, it } from 'vitest'
import { createDataApiDatabase, createRdsDataClient } from '../../src/client/drivers/data-api.js'
import { PlanDatabase } from '../support/library/database.js'

const { api, sdk, target } = await PlanDatabase.start()
const client = createRdsDataClient(api.clientConfig)

it("the error for joining as another user names the secret, and the transaction's owner can still commit", async () => {
  const { transactionId } = await sdk.beginTransaction(target)
  const database = createDataApiDatabase({ ...target, client, secretArn: api.secretFor('another_user') })

  await expect(database.joinTransaction(transactionId!).execute('SELECT 1')).rejects.toMatchObject({
    kind: 'transaction-lost',
    message: expect.stringMatching(/^the transaction was not found: .*secret that began the transaction/) as string,
  })

  await expect(sdk.commitTransaction({ ...target, transactionId })).resolves.toBeDefined()
})

it("the error for a lost transaction doesn't mention the secret if the same client began it", async () => {
  const tx = await createDataApiDatabase({ ...target, client }).begin()
  await sdk.rollbackTransaction({ ...target, transactionId: tx.transactionId })

  await expect(tx.execute('SELECT 1')).rejects.toThrow(/^the transaction was aborted: (?!.*secret)/)
})
