// Relates declared consumers to destinations. find_missed_events.sql applies the same rule.
import type { RecordedDestination } from './former-name.js'

type Destination = Pick<RecordedDestination, 'name' | 'target'>

/** A webhook's target is only its origin, which unrelated webhooks can share. */
const QUEUE_URL = /^https?:\/\/.*\//

/**
 * Returns whether a target is a bus, topic or exchange. The type isn't recorded, but only queues and webhooks have HTTP
 * URLs.
 */
export function hasSubscribers(target: string | null): boolean {
  return target !== null && !/^https?:\/\//.test(target)
}

/** Returns a destination's name and the names of all other destinations that send to the same SQS queue. */
export function listAliases(name: string, destinations: readonly Destination[]): readonly string[] {
  const target = destinations.find((destination) => destination.name === name)?.target ?? ''
  if (!QUEUE_URL.test(target)) {
    return [name]
  }
  return destinations.filter((destination) => destination.target === target).map((destination) => destination.name)
}

/**
 * Returns the destinations that only this consumer reads: the one with its name, and that destination's aliases. A bus
 * or topic never belongs to one consumer.
 */
export function listConsumerQueues(consumer: string, destinations: readonly Destination[]): readonly string[] {
  const hasOwnDestination = destinations.some(({ name, target }) => name === consumer && !hasSubscribers(target))
  return hasOwnDestination ? listAliases(consumer, destinations) : []
}
