/** The size limit of each service in bytes, which applies to one message and to a whole batch. */
export const MESSAGE_LIMITS = {
  // "total entry size must be less than 1MB" (since January 2026; 256 KB before), without saying whether of an entry or of a
  // request, nor of which megabyte: the reading that always fits
  eventbridge: { defaultBytes: 1_000_000, maxBytes: 1_000_000 },
  // The Custom Event Bus limits the sum of a request's entries (API reference of PutEvents).
  eventbridgev2: { defaultBytes: 1_048_576, maxBytes: 1_048_576 },
  // 1 MiB since August 2025 (SQS quotas, "Message size")
  sqs: { defaultBytes: 1_048_576, maxBytes: 1_048_576 },
  // 256 KiB unless the topic's attribute MaximumMessageSize says otherwise, up to 1 MiB since 2026; what it says is not known
  // here, so its destination's `maxBytes` must repeat it (API reference of PublishBatch)
  sns: { defaultBytes: 262_144, maxBytes: 1_048_576 },
} as const

/** Characters of an EventBridge DetailType (API reference of PutEventsRequestEntry). */
export const DETAIL_TYPE_CHARACTERS = 128
/** What EventBridge adds to an entry's size for its Time (user guide, "Calculating PutEvents event entry size"). */
export const TIME_BYTES = 14

/** Matches the characters that SQS and SNS reject: all that XML 1.0 excludes. JSON bodies have them escaped. */
export const OUTSIDE_XML = /[^\t\n\r\u0020-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/u
/** Matches a value that can be sent as a message attribute. */
export const PRINTABLE_ASCII = /^[\x20-\x7e]+$/

/** SQS takes this many attributes. SNS takes more, but then drops the message on its way to a queue with raw delivery. */
export const MAX_ATTRIBUTES = 10
