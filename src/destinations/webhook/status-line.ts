import type { ClientRequest } from 'node:http'

/** Leaves room for the interim responses, such as 103 Early Hints, that can precede the final status line. */
const MAX_KEPT_CHARACTERS = 65_536
const INTERIM_STATUS_LINE = /^HTTP\/1\.[01] 10[^1]\s/
const SUCCESS_STATUS_LINE = /^HTTP\/1\.[01] (2\d\d)(?: [^\n]*)?\r?\n/

/**
 * Watches a response's first bytes because Node.js reports no status unless it can parse all of the headers.
 *
 * @returns a function that returns the status if a complete 2xx status line has arrived
 */
export function watchSuccessStatus(request: ClientRequest): () => number | undefined {
  let received = ''
  const keep = (chunk: Buffer): void => {
    received += chunk.toString('latin1', 0, MAX_KEPT_CHARACTERS - received.length)
  }

  request.once('socket', (socket) => {
    // Listen before the parser does because it ends the request as soon as it fails.
    socket.prependListener('data', keep)
    request.once('close', () => socket.off('data', keep))
  })

  return () => {
    const finalResponse = received.split(/(?<=\n\r?\n)/).find((head) => !INTERIM_STATUS_LINE.test(head))
    const [, status] = SUCCESS_STATUS_LINE.exec(finalResponse ?? '') ?? []
    return status === undefined ? undefined : Number(status)
  }
}
