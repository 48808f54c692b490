// A Lambda consumer without a SQL database. Powertools records each handled event in DynamoDB to skip duplicates.
// For the table and the limits, see docs/guide/other-consumers.md#without-a-sql-database.
//
//   npm install @aws-lambda-powertools/batch @aws-lambda-powertools/idempotency @aws-sdk/client-dynamodb @aws-sdk/lib-dynamodb
import { BatchProcessor, EventType, processPartialResponse } from '@aws-lambda-powertools/batch'
import { IdempotencyConfig, makeIdempotent } from '@aws-lambda-powertools/idempotency'
import { DynamoDBPersistenceLayer } from '@aws-lambda-powertools/idempotency/dynamodb'
import { fromSqs } from 'aurora-outbox-relay/data-api'

const processor = new BatchProcessor(EventType.SQS)
const persistenceStore = new DynamoDBPersistenceLayer({ tableName: process.env.TABLE_NAME })
const config = new IdempotencyConfig({
  eventKeyJmesPath: '[id, replayid]', // supports replay --again
  expiresAfterSeconds: 30 * 24 * 60 * 60,
})

// Replace the body with your own work. Don't return its result, which Powertools would store.
async function sendReceipt(event) {
  const response = await fetch(process.env.RECEIPTS_URL, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'Idempotency-Key': `receipt:${event.id}` },
    body: JSON.stringify(event.data),
  })
  if (!response.ok) throw new Error(`the receipt service responded with ${response.status}`)
}

const sendReceiptOnce = makeIdempotent(sendReceipt, { config, persistenceStore, keyPrefix: 'receipts' })

async function handleRecord(record) {
  let event
  try {
    event = fromSqs(record)
    if (event.type === 'OrderPlaced') await sendReceiptOnce(event)
  } catch (error) {
    // The processor doesn't log failures. The error's message could contain payload data.
    console.error('Not handled', event?.id ?? record.messageId, error.name)
    throw error
  }
}

export async function handler(batch, context) {
  config.registerLambdaContext(context)
  return processPartialResponse(batch, handleRecord, processor, { throwOnFullBatchFailure: false })
}
