import { OutboxError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { integer, text } from '../shared/row.js'

/** At up to 4 bytes a character, these sizes stay below the Data API's 64 KB a row and 1 MiB a response. */
const chunkCharacters = 12_000
const chunksPerCall = 20

/** Reads a payload of any size in chunks. Returns null if the event does not exist. */
export async function readPayload(
  executor: SqlExecutor,
  schema: string,
  id: string,
  options?: SqlCallOptions,
): Promise<string | null> {
  const { queue } = await engineOf(executor, options)
  const parts: string[] = []
  for (;;) {
    const part = { id, first: parts.length, count: chunksPerCall, chars: chunkCharacters }
    const { rows } = await executor.execute(queue.payloadChunks(schema, part), options)
    const [first] = rows
    if (first === undefined) return null
    parts.push(...rows.map((row) => text(row, 'part')))
    if (parts.length >= integer(first, 'chunks')) return parts.join('')
  }
}

/** An operator's request for a payload. */
export interface PayloadReading {
  readonly id: string
  readonly actor: string
  /** A UUID that is new for each reading. */
  readonly request: string
  /** Reading stops at the last whole character within this many bytes. By default, the whole payload is read. */
  readonly maxBytes?: number | undefined
}

/** In Base64, these sizes stay below the Data API's 64 KB a row and 1 MiB a response. */
const rowBytes = 45_000
const bytesPerCall = 15 * rowBytes

/**
 * Yields a payload part by part, and nothing if the event does not exist. The audit log has its entry before the first part.
 * It reads by bytes, because the database finds a character position only by scanning all text before it.
 *
 * @throws OutboxError if the event is deleted between two parts
 */
export async function* streamPayload(
  executor: SqlExecutor,
  schema: string,
  { id, actor, request, maxBytes = Infinity }: PayloadReading,
  options?: SqlCallOptions,
): AsyncGenerator<string> {
  const { operations } = await engineOf(executor, options)
  const decoder = new TextDecoder()
  for (let offset = 0; offset < maxBytes; offset += bytesPerCall) {
    const range = { id, offset, bytes: Math.min(bytesPerCall, maxBytes - offset), rowBytes }
    const { rows } = await executor.execute(operations.payloadRange(schema, range), options)
    if (offset === 0) {
      if (rows.length === 0) return
      await executor.execute(operations.openPayload(schema, { id, actor, request }), options)
    }
    if (rows.length === 0) throw new OutboxError('EventDeleted', `event ${id} was deleted while its payload was being read`)
    const bytes = Buffer.concat(rows.map((row) => Buffer.from(text(row, 'part'), 'base64')))
    yield decoder.decode(bytes, { stream: true })
    if (bytes.length < range.bytes) return
  }
}

/** Reads a payload for an operator and records that in the audit log. Returns null if the event does not exist. */
export async function openPayload(
  executor: SqlExecutor,
  schema: string,
  reading: PayloadReading,
  options?: SqlCallOptions,
): Promise<string | null> {
  const parts: string[] = []
  for await (const part of streamPayload(executor, schema, reading, options)) parts.push(part)
  return parts.length === 0 ? null : parts.join('')
}
