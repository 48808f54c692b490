import { describe, expect, it } from 'vitest'
import { publishBisecting } from '../../../src/core/relay/bisect.js'
import type { PublishResult } from '../../../src/core/model/outcome.js'
import type { Message } from '../../../src/core/ports/index.js'

const buildMessages = (...ids: readonly string[]): Message<string>[] =>
  ids.map((id) => ({ eventId: id, bytes: 1, entry: id }))
const acceptAll = (ids: readonly string[]): PublishResult => ({
  kind: 'answered',
  entries: ids.map((id) => ({ kind: 'accepted', messageId: id })),
})
const requestFault: PublishResult = { kind: 'request-fault', code: 'BatchRequestTooLong', reason: 'too long' }
const destinationFault: PublishResult = {
  kind: 'destination-fault',
  fault: 'unclear',
  code: 'ECONNRESET',
  reason: 'reset',
}

/** Creates a publisher that records its requests. */
function createPublisher(respond: (ids: readonly string[]) => PublishResult) {
  const requests: string[] = []
  return {
    requests,
    publish: (sent: readonly Message<string>[]) => {
      const ids = sent.map(({ entry }) => entry)
      requests.push(ids.join(''))
      return Promise.resolve(respond(ids))
    },
  }
}

describe('publishBisecting', () => {
  it('sends one request for a valid batch and none for an empty batch', async () => {
    const service = createPublisher(acceptAll)

    expect(await publishBisecting(service, buildMessages('a', 'b'))).toEqual([
      { kind: 'accepted', messageId: 'a' },
      { kind: 'accepted', messageId: 'b' },
    ])
    expect(await publishBisecting(service, [])).toEqual([])
    expect(service.requests).toEqual(['ab'])
  })

  it('bisects a rejected request so that only the invalid event fails', async () => {
    const service = createPublisher((ids) => (ids.includes('c') ? requestFault : acceptAll(ids)))

    const results = await publishBisecting(service, buildMessages('a', 'b', 'c', 'd', 'e'))

    expect(service.requests).toEqual(['abcde', 'abc', 'ab', 'c', 'de'])
    expect(results.map(({ kind }) => kind)).toEqual(['accepted', 'accepted', 'refused', 'accepted', 'accepted'])
    expect(results[2]).toEqual({ kind: 'refused', fault: 'event', code: 'BatchRequestTooLong', reason: 'too long' })
  })

  it('keeps earlier results and stops sending if the destination fails midway', async () => {
    const service = createPublisher((ids) =>
      ids.length > 2 ? requestFault : ids.includes('c') ? destinationFault : acceptAll(ids),
    )

    const results = await publishBisecting(service, buildMessages('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'))

    expect(service.requests).toEqual(['abcdefgh', 'abcd', 'ab', 'cd'])
    expect(results.slice(0, 2).map(({ kind }) => kind)).toEqual(['accepted', 'accepted'])
    expect(results.slice(2)).toEqual(Array.from({ length: 6 }, () => destinationFault))
  })

  it('leaves the remaining messages unsent if the caller disallows further requests', async () => {
    const service = createPublisher((ids) => (ids.length > 2 ? requestFault : acceptAll(ids)))
    let requestsAllowed = 2

    const results = await publishBisecting(service, buildMessages('a', 'b', 'c', 'd'), () => requestsAllowed-- > 0)

    expect(service.requests).toEqual(['abcd', 'ab'])
    expect(results.map(({ kind }) => kind)).toEqual(['accepted', 'accepted', 'unsent', 'unsent'])
  })

  it('returns the result "missing" for a message that the destination\'s response omits', async () => {
    const service = createPublisher(() => acceptAll(['a']))

    const results = await publishBisecting(service, buildMessages('a', 'b'))

    expect(results.map(({ kind }) => kind)).toEqual(['accepted', 'missing'])
  })
})
