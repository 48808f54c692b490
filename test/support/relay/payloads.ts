export type Alphabet = 'ascii' | 'four-byte'

/** JSON that would change if reserialized: numeric precision, escapes, key order, duplicate keys and whitespace. */
const FRAGILE_JSON = String.raw`{"n":9223372036854775807,"m":-9223372036854775808,"d":1.10,"b":1,"a":2,"a":3 , "nul":"\u0000","escaped":"\ufffe\uFFFF\ud800"`
/** Unescaped U+FFFE and U+FFFF, which SQS and SNS reject. */
const RAW = ',"raw":"\uFFFE\uFFFF"'

/** Builds JSON with an exact size. Payloads under 200 bytes are a single number. The rest include `FRAGILE_JSON`. */
export function buildSizedPayload(bytes: number, alphabet: Alphabet): string {
  if (bytes < 200) {
    return '7'.repeat(bytes)
  }
  const head = `${FRAGILE_JSON}${alphabet === 'ascii' ? '' : RAW},"text":"`
  const paddingBytes = bytes - Buffer.byteLength(head) - '"}'.length
  const text =
    alphabet === 'ascii'
      ? 'x'.repeat(paddingBytes)
      : '\u{1D11E}'.repeat(Math.floor(paddingBytes / 4)) + 'x'.repeat(paddingBytes % 4)
  return `${head}${text}"}`
}

/** Returns the payload that a consumer receives, which is identical except that U+FFFE and U+FFFF are escaped. */
export function asSent(payload: string): string {
  return payload.replaceAll('\uFFFE', String.raw`\ufffe`).replaceAll('\uFFFF', String.raw`\uffff`)
}

/** Builds JSON headers with an exact size of at least 100 bytes. Four-byte characters make up a third of the size. */
export function buildSizedHeaders(bytes: number): string {
  const head = `{"tenant":"t1","x-wide":"${'\u{1D11E}'.repeat(Math.floor(bytes / 12))}","x-note":"`
  return `${head}${'h'.repeat(bytes - Buffer.byteLength(head) - '"}'.length)}"}`
}

import type { Message } from '@aws-sdk/client-sqs'

/** A default destination of the local stack, and the queue that receives its messages. */
export interface PayloadDestination {
  readonly name: string
  readonly readFrom: string
  /** The maximum message size. */
  readonly maxBytes: number
  /** Returns a message's size as the service calculates it. */
  bytesOf(message: Message): number
  /** The CloudEvent in a message, as text. */
  textOf(message: Message): string
}

const queueLike = {
  textOf: ({ Body }: Message) => Body ?? '',
  bytesOf: (message: Message) => countMessageBytes(message),
}

/** Every payload size is tested against each of these destinations. */
export const PAYLOAD_DESTINATIONS: readonly PayloadDestination[] = [
  { name: 'queue', readFrom: 'queue', maxBytes: 1_048_576, ...queueLike },
  { name: 'fifo', readFrom: 'fifo', maxBytes: 1_048_576, ...queueLike },
  { name: 'bus', readFrom: 'bus-target', maxBytes: 1_000_000, textOf: extractDetail, bytesOf: entryBytes },
  { name: 'topic', readFrom: 'topic-subscriber', maxBytes: 262_144, ...queueLike },
]

function countMessageBytes({ Body = '', MessageAttributes = {} }: Message): number {
  const attributes = Object.entries(MessageAttributes).flatMap(([name, value]) => [
    name,
    value.DataType,
    value.StringValue,
  ])
  return [Body, ...attributes].reduce((bytes, text) => bytes + Buffer.byteLength(text ?? ''), 0)
}

/** The bus places the unmodified detail at the end of its envelope. */
function extractDetail({ Body = '' }: Message): string {
  return Body.slice(Body.indexOf(',"detail":') + ',"detail":'.length, -1)
}

/** Adds up the source, detail type and detail, plus 14 bytes for the time. */
function entryBytes(message: Message): number {
  const detail = extractDetail(message)
  const { source, type } = JSON.parse(detail) as { source: string; type: string }
  return [source, type, detail].reduce((bytes, text) => bytes + Buffer.byteLength(text), 14)
}
