import { parseEntries } from '../../../src/local/protocol/entries.js'
import { text } from '../../../src/local/protocol/service-call.js'
import { parseSnsBatch } from '../../../src/local/protocol/sns-entries.js'
import { parseSqsBatch } from '../../../src/local/protocol/sqs-entries.js'
import type { Exchange } from '../../../src/local/stack.js'

/** A destination's response for one event, as observed by the injector. */
export interface EventResponse {
  readonly eventId: string
  readonly destination: string
  /** It is set for the message of a replay with `again`. */
  readonly isReplay?: true
  /** When the response was sent or dropped. */
  readonly atMs: number
  /** `whole` means that the request failed or its response was lost, so the entry has no result. */
  readonly kind: 'accepted' | 'refused' | 'missing' | 'whole'
  /** The error code of a rejected entry, or `MISSING_CODE` if the response omits the entry. */
  readonly code: string | null
}

/** The code that the relay records for an entry that's missing from a response. */
export const MISSING_CODE = 'UnknownEntry'

const EVENT_ID = /"id":"([0-9a-f]{8}-[0-9a-f-]{27})"/

/** Reads the response for each event of one request. */
export function readResponses(exchange: Exchange, atMs: number): readonly EventResponse[] {
  const { call, answer, answered } = exchange
  const verdicts = answered && answer?.status === 200 ? parseVerdicts(exchange) : undefined

  return parseEntries(call).flatMap(({ text: message, resource }, index): EventResponse[] => {
    const eventId = EVENT_ID.exec(message)?.[1]
    if (eventId === undefined) {
      return []
    }

    const replay = message.includes('"replayid"') ? ({ isReplay: true } as const) : {}
    // The "fifo" destination uses the "fifo.fifo" queue.
    const baseResponse = { eventId, destination: resource.replace(/\.fifo$/, ''), atMs, ...replay }
    if (verdicts === undefined) {
      return [{ ...baseResponse, kind: 'whole', code: null }]
    }

    const verdict = verdicts[index] ?? 'missing'
    if (verdict === 'accepted') {
      return [{ ...baseResponse, kind: 'accepted', code: null }]
    }
    if (verdict === 'missing') {
      return [{ ...baseResponse, kind: 'missing', code: MISSING_CODE }]
    }
    return [{ ...baseResponse, kind: 'refused', code: verdict.code }]
  })
}

type Verdict = 'accepted' | 'missing' | { readonly code: string }

/** Returns the verdicts in the order of the request's entries. */
function parseVerdicts({ call, answer }: Exchange): readonly Verdict[] {
  const body = answer?.body.toString() ?? ''
  if (call.service === 'sqs') {
    return toVerdicts(
      parseSqsBatch(call.request).map((entry) => text(entry['Id'])),
      parseSqsLists(body),
    )
  }
  if (call.service === 'sns') {
    return toVerdicts(
      parseSnsBatch(call.request).map(({ id }) => id),
      parseSnsLists(body),
    )
  }
  const results =
    (JSON.parse(body) as { readonly Entries?: readonly { readonly ErrorCode?: string; readonly EventId?: string }[] })
      .Entries ?? []
  return results.map(({ ErrorCode: code, EventId: id }) => {
    if (code !== undefined) {
      return { code }
    }
    return id === undefined ? 'missing' : 'accepted'
  })
}

interface Lists {
  readonly accepted: ReadonlySet<string>
  /** Entry id -> code. */
  readonly refused: ReadonlyMap<string, string>
}

function parseSqsLists(body: string): Lists {
  type Members = readonly { readonly Id: string; readonly Code: string }[]
  const { Successful = [], Failed = [] } = JSON.parse(body) as {
    readonly Successful?: Members
    readonly Failed?: Members
  }
  return {
    accepted: new Set(Successful.map(({ Id }) => Id)),
    refused: new Map(Failed.map(({ Id, Code }) => [Id, Code])),
  }
}

function parseSnsLists(body: string): Lists {
  const findElements = (xml: string, name: string) =>
    [...xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, 'gs'))].map(([, inner = '']) => inner)
  const getMembers = (list: string) => findElements(findElements(body, list)[0] ?? '', 'member')
  const getField = (member: string, name: string) => findElements(member, name)[0] ?? ''
  return {
    accepted: new Set(getMembers('Successful').map((member) => getField(member, 'Id'))),
    refused: new Map(getMembers('Failed').map((member) => [getField(member, 'Id'), getField(member, 'Code')])),
  }
}

function toVerdicts(ids: readonly string[], { accepted, refused }: Lists): readonly Verdict[] {
  return ids.map((id) => {
    const code = refused.get(id)
    if (code !== undefined) {
      return { code }
    }
    return accepted.has(id) ? 'accepted' : 'missing'
  })
}
