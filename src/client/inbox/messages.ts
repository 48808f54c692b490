import { REPLAY_ID_HEADER, type ReceivedEvent } from '../../core/model/received-event.js'
import { isBytes, toFields } from '../../platform/value-types.js'
import { findEventInContent, createNoEventError, parseMessageJson, type Label } from './message-content.js'

/** A Kafka record from KafkaJS, `@platformatic/kafka`, the Confluent client, node-rdkafka or a Lambda event source. */
export interface KafkaRecord {
  /** The value, as bytes, text or parsed JSON. */
  readonly value?: unknown
  /** The headers, as an object, a map or a list. */
  readonly headers?: unknown
  /** Set by Lambda to `CREATE_TIME` or `LOG_APPEND_TIME`. If it's a string, a string `value` is decoded from base64. */
  readonly timestampType?: unknown
}

/** A RabbitMQ message from `amqplib` or from a Lambda event source for Amazon MQ. */
export type AmqpMessage =
  | {
      /** The body, from `amqplib`. */
      readonly content: Uint8Array
      /** The message's properties, from `amqplib`. */
      readonly properties: {
        /** The message headers, which identify the event if the body is a raw payload. */
        readonly headers?: unknown
        /** The content type, which determines whether the body is JSON or binary. */
        readonly contentType?: unknown
      }
    }
  | {
      /** The body in base64, in a Lambda event. */
      readonly data: string
      /** The message's properties, in a Lambda event. */
      readonly basicProperties: {
        /** The message headers, which identify the event if the body is a raw payload. */
        readonly headers?: unknown
        /** The content type, which determines whether the body is JSON or binary. */
        readonly contentType?: unknown
      }
    }

/**
 * Extracts the event from a Kafka record published by the relay or Debezium. For a tombstone, `data` is `null`.
 *
 * @throws InvalidEventError if the record doesn't contain an event.
 * @example
 * await consumer.run({ eachMessage: ({ message }) => handle(fromKafka(message)) })
 */
export function fromKafka({ value, headers, timestampType }: KafkaRecord): ReceivedEvent {
  const isBase64 = typeof timestampType === 'string' && typeof value === 'string'
  const getHeader = createHeaderReader(headers)
  const isTombstone = (value === null || value === undefined) && getHeader('eventid') !== undefined
  const decodedValue = isBase64 ? Buffer.from(value, 'base64') : value
  const body = isTombstone ? 'null' : decodedValue

  // `id` is the header that Debezium's outbox event router adds by default.
  return extractEvent(body, getHeader('content-type'), {
    id: getHeader('eventid') ?? getHeader('id'),
    type: getHeader('eventtype'),
    replayId: getHeader(REPLAY_ID_HEADER.toLowerCase()),
    traceparent: getHeader('traceparent'),
  })
}

/**
 * Extracts the event from a RabbitMQ message.
 *
 * @throws InvalidEventError if the message doesn't contain an event.
 * @example
 * await handle(fromAmqp(message))
 * channel.ack(message)
 */
export function fromAmqp(message: AmqpMessage): ReceivedEvent {
  const { content, properties, data, basicProperties } = toFields(message)
  const { headers, contentType } = toFields(properties ?? basicProperties)
  const getHeader = createHeaderReader(headers)

  return extractEvent(typeof data === 'string' ? Buffer.from(data, 'base64') : content, decodeHeaderText(contentType), {
    id: getHeader('eventid'),
    type: getHeader('eventtype'),
    replayId: getHeader(REPLAY_ID_HEADER.toLowerCase()),
    traceparent: getHeader('traceparent'),
  })
}

/**
 * Extracts the event from a webhook request. This function doesn't check the signature, so verify the request first.
 *
 * @param body The raw, unparsed request body.
 * @param headers The request headers, as a plain object or a `Headers` instance.
 * @throws InvalidEventError if the request doesn't contain an event.
 * @example
 * new Webhook(secret).verify(body, headers, { jsonParse: false })
 * await handle(fromVerifiedWebhook(body, headers))
 */
export function fromVerifiedWebhook(body: string | Uint8Array, headers: object): ReceivedEvent {
  const getHeader = createHeaderReader(headers)

  const webhookId = getHeader('webhook-id') ?? ''
  const type = decodePercentEncoding(getHeader('outbox-event-type') ?? '')
  // `--again` appends the replay ID to the event ID. Other producers' IDs can look the same but don't come with a type
  // header.
  const [, id = webhookId, replayId] = /^(.+)-(\w{8}(?:-\w{4}){3}-\w{12})$/.exec(webhookId) ?? []

  return extractEvent(body, getHeader('content-type'), {
    id,
    type,
    replayId: type === '' ? undefined : replayId,
    traceparent: getHeader('traceparent'),
  })
}

function extractEvent(body: unknown, contentType: string | undefined, label: Label): ReceivedEvent {
  if (body === null || body === undefined) {
    throw createNoEventError('no body')
  }

  const event = findEventInContent(parseContent(body, contentType), label)
  if (event === undefined) {
    throw createNoEventError('neither a CloudEvent body nor headers with the event ID and type')
  }
  return event
}

/** Accepts bytes, text or already parsed JSON. Binary payloads are returned as bytes. */
function parseContent(body: unknown, contentType = 'application/json'): unknown {
  if (!isBytes(body)) {
    return typeof body === 'string' ? parseMessageJson(body) : body
  }

  const text = (): string => Buffer.from(body).toString()
  if (/^[^;]*[/+]json\s*(;|$)/i.test(contentType)) {
    return parseMessageJson(text())
  }

  try {
    // Try JSON anyway because other producers often set the wrong content type. Only the relay sends binary payloads.
    const content = parseMessageJson(text())
    // Any other type that ends in "json" might be a JSON document (`x-json`) or several (`x-ndjson`).
    const mayBeJson = /^text\/|^[^;]*json\s*(;|$)/i.test(contentType)
    return mayBeJson || 'specversion' in toFields(content) ? content : body
  } catch {
    return body
  }
}

/**
 * Looks up headers by their names in lower case. Clients pass an object, an iterable of pairs, or a list of objects.
 */
function createHeaderReader(headers: unknown): (name: string) => string | undefined {
  const items = Symbol.iterator in toFields(headers) ? [...(headers as Iterable<unknown>)] : [headers]
  const pairs = items.flatMap((item): unknown[][] => (Array.isArray(item) ? [item] : Object.entries(toFields(item))))
  return (name) => decodeHeaderText(pairs.findLast(([key]) => decodeHeaderText(key)?.toLowerCase() === name)?.[1])
}

/**
 * Lambda passes bytes as an array of numbers, wrapped in `{ bytes }` for RabbitMQ. Any other array is a repeated
 * header.
 */
function decodeHeaderText(value: unknown): string | undefined {
  if (typeof value === 'string') {
    return value
  }
  if (isBytes(value)) {
    return Buffer.from(value).toString()
  }

  const list = toFields(value)['bytes'] ?? value
  if (!Array.isArray(list)) {
    return undefined
  }
  return typeof list[0] === 'number' ? Buffer.from(list as number[]).toString() : decodeHeaderText(list.at(-1))
}

function decodePercentEncoding(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}
