import type { IncomingMessage } from 'node:http'

/**
 * Reads a request body, or returns undefined if it exceeds `maxBytes`. The excess is read and discarded because the
 * client wouldn't see the response if we closed the connection mid-upload.
 */
export async function readBody(incoming: IncomingMessage, maxBytes: number): Promise<Buffer | undefined> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of incoming as AsyncIterable<Buffer>) {
    bytes += chunk.length
    if (bytes <= maxBytes) {
      chunks.push(chunk)
    }
  }
  return bytes > maxBytes ? undefined : Buffer.concat(chunks)
}
