import { expect, test } from 'vitest'
import { toSqsEventRecord } from '../../../src/local/sqs/lambda-event.js'

test.for([
  ['a raw SQS response', 'AQID'],
  ['the SDK', Uint8Array.of(1, 2, 3)],
] as const)('a binary attribute from %s reaches a handler in base64, as on Lambda', ([, BinaryValue]) => {
  const message = { MessageId: 'm', ReceiptHandle: 'r', Body: '', MD5OfBody: '', Attributes: {} }
  const record = toSqsEventRecord(
    { ...message, MessageAttributes: { key: { DataType: 'Binary', BinaryValue } } },
    'queue',
  )

  expect(record.messageAttributes['key']).toMatchObject({ dataType: 'Binary', binaryValue: 'AQID' })
})
