import { type FeedRecord, debeziumTarget, handedToDebezium } from '../../core/model/debezium.js'
import { SqlError } from '../../core/model/errors.js'
import type { DestinationFault } from '../../core/model/outcome.js'
import type { Publisher } from '../../core/ports/index.js'
import { deadlineAfter } from '../../platform/deadline.js'
import { systemClock } from '../../platform/system-clock.js'
import { serviceLimit, settingLimit, smallestLimit } from '../shared/byte-limit.js'
import type { Connect } from '../shared/connection.js'
import { type KafkaRecord, createRecordEncoder } from '../shared/kafka-record.js'
import type { HeaderLimits } from '../shared/mapped-headers.js'
import { toBodyLimits } from '../shared/message-body.js'
import type { EncodingFailure } from '../shared/message-text.js'
import { findMetadataReplayId } from '../shared/replay-id.js'
import { type DebeziumDestination, MAX_RECORD_BYTES } from './kind.js'
import { createFeedShaper, isShaped } from './shape.js'

const MAX_RECORDS = 100
/**
 * Reject headers that contain NUL. PostgreSQL can't store it as text, so one such header would fail the whole request.
 */
const HEADER_LIMITS: HeaderLimits = { forbidden: /\0/ }
/**
 * Rejects `replay --again` for raw and binary records. The `debezium_feed` table has no column for the replay ID, so an
 * inbox would skip the record as a duplicate.
 */
const UNMARKED_REPLAY: EncodingFailure = {
  ok: false,
  code: 'ReplayUnmarked',
  reason:
    'a raw or binary Debezium record cannot include a replay ID: replay it without --again, or use the cloudevents format',
}

/**
 * Creates a publisher for the events that the `hand_over` trigger didn't pass to Debezium. It writes them to the
 * `debezium_feed` table, using one transaction per request.
 */
export const connect: Connect<DebeziumDestination> = (destination, { source, requestTimeoutMs, store }) => {
  if (store === undefined) {
    throw new TypeError('a debezium destination requires the outbox store')
  }

  const { topic, maxBytes } = destination
  const limit = smallestLimit(serviceLimit('a Debezium destination', MAX_RECORD_BYTES), settingLimit(maxBytes))
  const toRow = isShaped(destination) ? createFeedShaper(destination) : toFeedRecord
  const encode = createRecordEncoder(destination, source, limit, HEADER_LIMITS)

  const publisher: Publisher<KafkaRecord> = {
    resource: debeziumTarget(topic),
    limits: toBodyLimits(MAX_RECORDS, limit, destination),
    keepsKeyOrder: true,
    prepare(event) {
      const prepared = encode(event)
      const hasValue = prepared.ok && prepared.message.entry.value !== null
      return hasValue && findMetadataReplayId(event, destination.format) !== null ? UNMARKED_REPLAY : prepared
    },
    async publish(messages) {
      const records = messages.map(({ entry }) => toRow(entry))
      try {
        await store.handOver(topic, records, { deadline: deadlineAfter(systemClock, requestTimeoutMs) })
        return { kind: 'answered', entries: messages.map(() => ({ kind: 'accepted', messageId: handedToDebezium })) }
      } catch (error) {
        return classify(error)
      }
    },
  }

  return { publisher: () => publisher }
}

function toFeedRecord({ orderingKey, value, headers }: KafkaRecord): FeedRecord {
  const { 'content-type': contentType, ...otherHeaders } = Object.fromEntries(
    [...headers].map(([name, text]) => [name.toString(), text?.toString()]),
  )
  return { key: orderingKey ?? undefined, value: value?.toString() ?? '', contentType, ...otherHeaders }
}

function classify(error: unknown): DestinationFault {
  const reason = error instanceof Error ? error.message : 'unknown'
  return error instanceof SqlError && error.kind !== 'permanent'
    ? { kind: 'destination-fault', fault: 'busy', code: 'DebeziumFeedUnavailable', reason }
    : { kind: 'destination-fault', fault: 'unclear', code: 'DebeziumFeedRefused', reason }
}
