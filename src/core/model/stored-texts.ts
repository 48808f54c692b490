// These phrases are stored in the database and matched when they're read back, possibly by a different release.
// Never reword them. The rest of each message can change.

/** Starts the error of an event that has used all its attempts. */
export const GAVE_UP = 'gave up after '

/** Replaces the error of an erased event. The erasure routines write it. */
export const ERASED = '[erased]'

/** Identifies the source of a size limit. It appears in parentheses in the error of an oversized event. */
export const LIMIT_SOURCE = {
  /** Precedes the name of a service whose limit can't be raised. */
  fixed: 'the limit of ',
  attribute: 'its attribute MaximumMessageSize',
  snsDefault: 'the default of SNS',
  setting: 'the setting maxBytes of the destination',
  broker: 'its setting max_message_size',
} as const

/** Ends the error of an event whose type is too long for a RabbitMQ routing key. */
export const SET_ROUTING_KEY = ": set the destination's routingKey"

/** Appears in the error of an event that can't be sent because of the destination's header mapping. */
export const MAPPED_HEADER = 'mapped header'

/** The reason that `find_row_problem` stores for a refused row with an invalid payload. */
export const PAYLOAD_NOT_JSON = 'payload is not JSON'

/** Starts the reason that `find_row_problem` stores for a refused row whose payload is a JSON string. */
export const PAYLOAD_IS_STRING = 'payload is a bare JSON string'
