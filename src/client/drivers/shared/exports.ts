// Exports shared by all driver entry points.
export { ConfigurationError, InvalidEventError, OutboxError } from '../../../core/model/errors.js'
export type { DefinedEventHandler, EventHandler, ReceivedEvent } from '../../../core/model/received-event.js'
export type { TemporalInstant } from '../../../platform/instant.js'
export { eventHandler } from '../../inbox/event-handler.js'
export type { AttemptDetails, FailedAttempt, FailedMessage } from '../../inbox/sqs-failure.js'
export type { SqsBatchResponse, SqsHandler, SqsRecordHandlerOptions } from '../../inbox/sqs-handler.js'
export type { EventHandlerList, EventHandlers } from '../../inbox/handler-lookup.js'
export type { Handled, HandleOptions, Inbox, InboxOptions, PrunableInbox } from '../../inbox/inbox.js'
export { fromAmqp, fromKafka, fromVerifiedWebhook, type AmqpMessage, type KafkaRecord } from '../../inbox/messages.js'
export { NonRetryableError } from '../../inbox/non-retryable-error.js'
export type { PruneOptions, PruneResult } from '../../inbox/prune.js'
export type { HandledEvent } from '../../inbox/record.js'
export { sqsHandler, sqsRecordHandler, type FailureListener, type SqsHandlerOptions } from '../../inbox/sqs-handler.js'
export { fromSqs, type SqsBatch, type SqsMessage, type SqsRecord } from '../../inbox/sqs-record.js'
export type { LambdaContext } from '../../inbox/time-limit.js'
export {
  defineEvent,
  type EventDefinition,
  type EventDefinitionOptions,
  type StandardSchema,
} from '../../writer/define-event.js'
export { DuplicateEventError, type WriteOptions } from '../../writer/duplicates.js'
export type { NewEvent } from '../../writer/new-event.js'
export type { Outbox, OutboxOptions } from '../../writer/outbox.js'
