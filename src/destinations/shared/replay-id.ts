// A CloudEvent has the id of `replay --again` in its body. The other formats carry it beside the event's id.
import type { BodyFormat, OutboundEvent } from '../../core/model/event.js'
import { REPLAY_ID_HEADER } from '../../core/model/received-event.js'

type Headers<Value> = readonly (readonly [name: string, value: Value])[]

/** Returns null unless the message needs a replay id outside its body. */
export function outerReplayId({ again, replayId }: OutboundEvent, format: BodyFormat = 'cloudevents'): string | null {
  return again && format !== 'cloudevents' ? replayId : null
}

/** Appends a replay id. It replaces a mapped header of its name, because earlier releases allowed that name. */
export function withReplayId<Value>(headers: Headers<Value>, replayId: string | null): Headers<Value | string> {
  return replayId === null ? headers : [...headers.filter(([name]) => name !== REPLAY_ID_HEADER), [REPLAY_ID_HEADER, replayId]]
}
