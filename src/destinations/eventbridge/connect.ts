import {
  EventBridgeClient,
  type EventBridgeClientConfig,
  DescribeEventBusCommand,
  PutEventsCommand,
} from '@aws-sdk/client-eventbridge'
import { OutboxError } from '../../core/model/errors.js'
import type { Publisher } from '../../core/ports/index.js'
import { regionOptionOf, accountIn } from '../shared/arn.js'
import { answersByIndex } from '../shared/bus-entry.js'
import { requestLimits, serviceLimit, settingLimit, smallestLimit } from '../shared/byte-limit.js'
import { type EventFaults, failedRequest } from '../shared/classify.js'
import { withBodyDeadline } from '../shared/body-deadline.js'
import { clientDefaults, type ClientSettings } from '../shared/client-defaults.js'
import type { Connect } from '../shared/connection.js'
import type { Description } from '../shared/destination-check.js'
import { MESSAGE_LIMITS } from '../shared/message-limits.js'
import { withoutInvocationTrace } from '../shared/trace-header.js'
import { encodeEntry, type EventBridgeEntry } from './entry.js'
import type { EventBridgeDestination } from './kind.js'

/** Entries of a PutEvents (EventBridge quotas). */
export const MAX_ENTRIES = 10

/** The EventBridge errors that an event's content causes (user guide, "Handling failures with PutEvents"). */
const EVENTBRIDGE_EVENT_FAULTS: EventFaults = {
  codes: new Set(['InvalidArgument', 'MalformedDetail', 'EntityTooLarge', 'RequestEntityTooLarge', 'Validation']),
  // bus and source are settings
  installationFields: /event ?bus|endpoint|\bsource\b/i,
}

export const connect: Connect<EventBridgeDestination> = (destination, { source, requestTimeoutMs }) => {
  const client = createEventBridgeClient({ requestTimeoutMs }, regionOptionOf(destination.eventBusName))
  const publisher = createEventBridgePublisher({ client, destination, source })
  return {
    describe: (signal, ownAccount) => describeBus(client, destination.eventBusName, ownAccount, signal),
    losesEventsIfMissing: true,
    // PutEvents reports success for a bus that does not exist, so nothing is sent while the bus is missing.
    publisher: (state) => (state?.problem === undefined ? publisher : withheld(publisher, state.problem)),
  }
}

/**
 * An EventBridge client as the publisher needs it: one attempt a call, timeouts that throw.
 *
 * @param overrides - region, credentials or endpoint, where the environment does not give them
 *
 * @example
 * const client = createEventBridgeClient({ requestTimeoutMs: 5000 })
 */
export function createEventBridgeClient(
  settings: ClientSettings,
  overrides: Pick<EventBridgeClientConfig, 'region' | 'credentials' | 'endpoint'> = {},
): EventBridgeClient {
  const client = new EventBridgeClient({ ...clientDefaults(settings), ...overrides })
  return withoutInvocationTrace(withBodyDeadline(client, settings))
}

/**
 * Reads the ARN of a bus. Throws the client's errors, and `OtherAccount` for a bus in another account, which EventBridge
 * cannot describe.
 */
export async function describeBus(
  client: Pick<EventBridgeClient, 'send'>,
  bus: string,
  ownAccount: string | undefined,
  abortSignal: AbortSignal,
): Promise<Description> {
  const account = accountIn(bus)
  if (account !== undefined && ownAccount !== undefined && account !== ownAccount) {
    throw new OutboxError(
      'OtherAccount',
      `the bus is of account ${account}, and account ${ownAccount} can describe only its own buses`,
    )
  }
  // of its own account by its name: not all that speak EventBridge's API know a bus by its ARN here
  const name = account === undefined || account !== ownAccount ? bus : bus.replace(/^.*:event-bus\//, '')
  const { Arn } = await client.send(new DescribeEventBusCommand({ Name: name }), { abortSignal })
  return { arn: Arn, maxBytes: undefined }
}

export interface EventBridgePublisherOptions {
  /** See `createEventBridgeClient`: a client that retries by itself would send neighbours twice. */
  readonly client: Pick<EventBridgeClient, 'send'>
  readonly destination: EventBridgeDestination
  /** `Source` of every entry and CloudEvents source of every message; must not begin with `aws.`. */
  readonly source: string
}

/**
 * Publishes to one EventBridge bus by PutEvents.
 *
 * @example
 * const client = createEventBridgeClient({ requestTimeoutMs: 5000 })
 * const publisher = createEventBridgePublisher({ client, destination, source: 'orders' })
 */
export function createEventBridgePublisher(options: EventBridgePublisherOptions): Publisher<EventBridgeEntry> {
  const { client, destination, source } = options
  const { maxBytes } = MESSAGE_LIMITS.eventbridge
  const limit = smallestLimit(serviceLimit('EventBridge', maxBytes), settingLimit(destination.maxBytes))
  return {
    resource: destination.eventBusName,
    limits: requestLimits(MAX_ENTRIES, limit),
    prepare: (event) => encodeEntry(event, destination, source, limit),
    publish: async (messages) => {
      try {
        const answer = await client.send(new PutEventsCommand({ Entries: messages.map(({ entry }) => entry) }))
        return { kind: 'answered', entries: answersByIndex(EVENTBRIDGE_EVENT_FAULTS, answer.Entries, messages.length) }
      } catch (error) {
        return failedRequest(EVENTBRIDGE_EVENT_FAULTS, error, messages.length)
      }
    },
  }
}

/**
 * A publisher that sends nothing: every request fails whole, as a fault of its destination. For a bus that does not exist,
 * since EventBridge would answer success and the events would be gone.
 *
 * @param reason - why, in one line
 */
export function withheld<Entry>(publisher: Publisher<Entry>, reason: string): Publisher<Entry> {
  return {
    resource: publisher.resource,
    limits: publisher.limits,
    prepare: (event) => publisher.prepare(event),
    publish: () => Promise.resolve({ kind: 'destination-fault', fault: 'unclear', code: 'DestinationMissing', reason }),
  }
}
