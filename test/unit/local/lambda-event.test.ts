import { expect, test } from 'vitest'
import { toSqsEventRecord } from '../../../src/local/sqs/lambda-event.js'

test.for([
  ['a raw SQS response', 'AQID'],
  ['the SDK', Uint8Array.of(1, 2, 3)],
] as const)('the local stack passes a binary attribute from %s to a handler in base64', ([, BinaryValue]) => {
  const message = { MessageId: 'm', ReceiptHandle: 'r', Body: '', MD5OfBody: '', Attributes: {} }
  const record = toSqsEventRecord(
    { ...message, MessageAttributes: { key: { DataType: 'Binary', BinaryValue } } },
    'queue',
  )

  expect(record.messageAttributes['key']).toMatchObject({ dataType: 'Binary', binaryValue: 'AQID' })
})
