import type { Decision } from '../protocol/entry-codec.js'
import {
  ACCOUNT,
  buildErrorResponse,
  isObject,
  buildJsonResponse,
  parseJsonBody,
  parseResourceName,
  parseQueueName,
  text,
} from '../protocol/service-call.js'
import { parseSqsBatch, sqsBatchEntries, withBody } from '../protocol/sqs-entries.js'
import type { LocalService, ServiceRequest, ServiceResponse } from '../shared/service.js'
import type { Fauxqs } from './fauxqs.js'
import { INVALID_SQS_CHARACTER, ENTRY_ID, findMessageProblem } from './message-problem.js'

/** The queue URL prefix inside fauxqs. Responses are rewritten to use the request's host. */
const INNER_URL = `http://sqs.us-east-1.localhost/${ACCOUNT}/`

/** Emulates SQS by wrapping fauxqs, adding missing validation, and pointing queue URLs to the local endpoint. */
export interface Sqs extends LocalService {
  /** Creates a queue if it doesn't exist. A name ending in `.fifo` creates a FIFO queue. */
  createQueue(
    name: string,
    attributes?: Readonly<Record<string, string>>,
    tags?: Readonly<Record<string, string>>,
  ): Promise<void>
  /** Delivers a message from an EventBridge rule, bypassing fault injection. Returns an error message on failure. */
  deliver(queueName: string, body: string, groupId?: string): Promise<string | undefined>
  /** Receives and deletes up to ten messages like Lambda's poller, bypassing fault injection. */
  take(queueName: string): Promise<readonly ReceivedMessage[]>
}

/** A message as `ReceiveMessage` returns it. */
export interface ReceivedMessage {
  readonly MessageId: string
  readonly ReceiptHandle: string
  readonly Body: string
  readonly MD5OfBody: string
  readonly Attributes: unknown
  /** Binary values are base64 strings on the wire, or byte arrays if the SDK decoded them. */
  readonly MessageAttributes?: Readonly<
    Record<
      string,
      { readonly DataType: string; readonly StringValue?: string; readonly BinaryValue?: string | Uint8Array }
    >
  >
}

export function createSqs(fauxqs: Fauxqs): Sqs {
  const call = async (operation: string, body: unknown): Promise<ServiceResponse> =>
    fauxqs.handle({
      headers: { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `AmazonSQS.${operation}` },
      body: Buffer.from(JSON.stringify(body)),
    })

  async function deduplicatesByContent(queueName: string): Promise<boolean> {
    const response = await call('GetQueueAttributes', {
      QueueUrl: INNER_URL + queueName,
      AttributeNames: ['ContentBasedDeduplication'],
    })
    const { Attributes } = JSON.parse(response.body.toString()) as { Attributes?: Record<string, string> }
    return Attributes?.['ContentBasedDeduplication'] === 'true'
  }

  async function send(
    operation: string,
    request: ServiceRequest,
    body: Record<string, unknown>,
  ): Promise<ServiceResponse> {
    const queueName = parseQueueName(body['QueueUrl'])
    const inner = { ...body, QueueUrl: INNER_URL + queueName }
    if (operation === 'SendMessage') {
      const problem = findMessageProblem(body) ?? (await findFifoProblem(queueName, [body]))
      return problem === undefined ? call(operation, inner) : buildErrorResponse('sqs', { ...problem, status: 400 })
    }

    const entries = parseSqsBatch(request)
    const invalidEntry = entries.find((entry) => !ENTRY_ID.test(text(entry['Id'])))
    if (invalidEntry !== undefined) {
      const message =
        'A batch entry id can only contain alphanumeric characters, hyphens and underscores, at most 80 of them.'
      return buildErrorResponse('sqs', { name: 'InvalidBatchEntryId', status: 400, message })
    }

    const problem = await findFifoProblem(queueName, entries)
    if (problem !== undefined) {
      return buildErrorResponse('sqs', { ...problem, status: 400 })
    }

    const decisions = new Map<number, Decision>()
    entries.forEach((entry, index) => {
      const entryProblem = findMessageProblem(entry)
      if (entryProblem !== undefined) {
        decisions.set(index, {
          kind: 'error',
          code: entryProblem.name,
          message: entryProblem.message,
          senderFault: true,
        })
      }
    })
    // If the whole batch is invalid, forward it unchanged because removing entries could hide the error.
    if (decisions.size > 0 && (entries.length > 10 || !isDistinct(entries) || countBatchBytes(entries) > 1_048_576)) {
      decisions.clear()
    }

    const innerRequest = withBody(request, inner)
    const remaining =
      decisions.size === 0 ? innerRequest : sqsBatchEntries.without(innerRequest, new Set(decisions.keys()))
    const response = remaining === undefined ? undefined : await call(operation, JSON.parse(remaining.body.toString()))
    return sqsBatchEntries.answer(request, response, decisions)
  }

  /** SQS rejects the whole request if a FIFO message is missing its group ID or deduplication ID. */
  async function findFifoProblem(queueName: string, messages: readonly Record<string, unknown>[]) {
    if (!queueName.endsWith('.fifo')) {
      return undefined
    }
    if (messages.some((message) => text(message['MessageGroupId']) === '')) {
      return { name: 'MissingParameter', message: 'The request must contain the parameter MessageGroupId.' }
    }

    const isMissingId = messages.some((message) => text(message['MessageDeduplicationId']) === '')
    if (!isMissingId || (await deduplicatesByContent(queueName))) {
      return undefined
    }

    const message =
      'The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly'
    return { name: 'InvalidParameterValue', message }
  }

  return {
    async handle(request) {
      const operation = (request.headers['x-amz-target'] ?? '').replace('AmazonSQS.', '')
      const body = parseJsonBody(request)
      if (body === undefined) {
        return buildErrorResponse('sqs', {
          name: 'SerializationException',
          status: 400,
          message: 'The request is not a JSON object.',
        })
      }

      if (operation === 'SendMessage' || operation === 'SendMessageBatch') {
        return send(operation, request, body)
      }
      if (
        operation === 'CreateQueue' &&
        !/^[A-Za-z0-9_-]{1,80}$/.test(text(body['QueueName']).replace(/\.fifo$/, ''))
      ) {
        const message = 'Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length'
        return buildErrorResponse('sqs', { name: 'InvalidParameterValue', status: 400, message })
      }

      const inner = 'QueueUrl' in body ? { ...body, QueueUrl: INNER_URL + parseQueueName(body['QueueUrl']) } : body
      return rewriteResponse(operation, body, request.headers['host'] ?? '127.0.0.1', await call(operation, inner))
    },
    async createQueue(name, attributes = {}, tags = {}) {
      const response = await call('CreateQueue', { QueueName: name, Attributes: attributes, tags })
      if (response.status !== 200) {
        throw new Error(`queue "${name}" was not created: ${response.body.toString()}`)
      }
    },
    async deliver(queueName, body, groupId) {
      const message = {
        QueueUrl: INNER_URL + queueName,
        MessageBody: body,
        ...(groupId === undefined ? {} : { MessageGroupId: groupId }),
      }
      if (INVALID_SQS_CHARACTER.test(body)) {
        return 'the body contains characters that SQS does not allow'
      }

      const response = await call('SendMessage', message)
      return response.status === 200 ? undefined : response.body.toString()
    },
    async take(queueName) {
      const QueueUrl = INNER_URL + queueName
      const allAttributes = { MessageSystemAttributeNames: ['All'], MessageAttributeNames: ['All'] }
      const response = await call('ReceiveMessage', {
        QueueUrl,
        MaxNumberOfMessages: 10,
        WaitTimeSeconds: 0,
        ...allAttributes,
      })
      if (response.status !== 200) {
        throw new Error(`queue "${queueName}" cannot be read: ${response.body.toString()}`)
      }

      const { Messages = [] } = JSON.parse(response.body.toString()) as {
        readonly Messages?: readonly ReceivedMessage[]
      }
      for (const { ReceiptHandle } of Messages) {
        await call('DeleteMessage', { QueueUrl, ReceiptHandle })
      }
      return Messages
    },
    stop: () => fauxqs.stop(),
  }
}

/**
 * Rewrites queue URLs to use the caller's host. Also removes message attributes if none were requested because fauxqs
 * returns all of them in that case.
 */
function rewriteResponse(
  operation: string,
  requestBody: Record<string, unknown>,
  host: string,
  response: ServiceResponse,
): ServiceResponse {
  if (response.status !== 200 || response.body.length === 0) {
    return response
  }

  const body = JSON.parse(response.body.toString()) as Record<string, unknown>
  const toQueueUrl = (inner: unknown) => `http://${host}/${ACCOUNT}/${parseResourceName(inner)}`
  if (operation === 'CreateQueue' || operation === 'GetQueueUrl') {
    return buildJsonResponse('sqs', { QueueUrl: toQueueUrl(body['QueueUrl']) })
  }
  if (Array.isArray(body['queueUrls'])) {
    return buildJsonResponse('sqs', { ...body, queueUrls: body['queueUrls'].map(toQueueUrl) })
  }
  if (operation === 'ListQueues' && Array.isArray(body['QueueUrls'])) {
    return buildJsonResponse('sqs', { ...body, QueueUrls: body['QueueUrls'].map(toQueueUrl) })
  }

  const names = requestBody['MessageAttributeNames']
  if (
    operation !== 'ReceiveMessage' ||
    (Array.isArray(names) && names.length > 0) ||
    !Array.isArray(body['Messages'])
  ) {
    return response
  }

  const attributes = ['MessageAttributes', 'MD5OfMessageAttributes']
  const messages = body['Messages']
    .filter(isObject)
    .map((message) => Object.fromEntries(Object.entries(message).filter(([field]) => !attributes.includes(field))))
  return buildJsonResponse('sqs', { Messages: messages })
}

function isDistinct(entries: readonly Record<string, unknown>[]): boolean {
  return new Set(entries.map((entry) => entry['Id'])).size === entries.length
}

function countBatchBytes(entries: readonly Record<string, unknown>[]): number {
  return entries.reduce((sum, entry) => sum + countMessageBytes(entry), 0)
}

function countMessageBytes(message: Record<string, unknown>): number {
  const attributes = isObject(message['MessageAttributes']) ? Object.entries(message['MessageAttributes']) : []
  const parts = attributes.flatMap(([name, value]) => {
    const attribute = isObject(value) ? value : {}
    return [name, text(attribute['DataType']), text(attribute['StringValue']), text(attribute['BinaryValue'])]
  })
  return [text(message['MessageBody']), ...parts].reduce((sum, part) => sum + Buffer.byteLength(part), 0)
}
