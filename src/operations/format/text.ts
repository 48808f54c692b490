import { GAVE_UP } from '../../core/model/stored-texts.js'
import { truncateText } from '../../platform/text.js'
import type { Throughput } from '../diagnostics/throughput.js'

/** Advice for a problem, with supporting evidence. */
export interface Explanation {
  /** The supporting facts. Each is a sentence that starts in lowercase and has no final period. */
  readonly evidence?: readonly string[] | undefined
  /** The recommended action, or what will happen automatically. */
  readonly advice: string
}

const ATTEMPTS_BEFORE_ERROR = new RegExp(`^(${GAVE_UP}[^;]*); last error: (.+?)\\.?$`, 's')

/**
 * Formats a stored delivery error with the destination's message first. The error of an event that used all its
 * attempts is stored with the counts first because code recognizes it by that prefix.
 */
export function formatDeliveryError(storedError: string | null): string {
  return (storedError ?? '').replace(ATTEMPTS_BEFORE_ERROR, '$2; $1')
}

/**
 * Truncates an error in the middle because AWS puts the cause at the end. The limit fits AWS's longest access denied
 * errors.
 */
export function truncateErrorMessage(message: string): string {
  const characters = Array.from(message)
  return characters.length <= 800 ? message : `${characters.slice(0, 500).join('')}…${characters.slice(-299).join('')}`
}

/** Quotes a name so that it can't be mistaken for part of the surrounding sentence. Plain words are left unquoted. */
export function quoteUnlessPlain(name: string): string {
  return /^[\w.:/-]+$/.test(name) ? name : JSON.stringify(truncateText(name, 100))
}

/** Returns the recognizable part of a target: the queue, topic, bus or exchange name, or the webhook host. */
export function shortTarget(target: string): string {
  if (!/^\w+:\/\//.test(target)) {
    return target.split(/[:/]/).at(-1) ?? target
  }
  const parts = target.split(/[/#]/).filter((part) => part !== '')
  return parts.at(-1) ?? target
}

const units = [
  { seconds: 86_400, name: 'day' },
  { seconds: 3600, name: 'hour' },
  { seconds: 60, name: 'minute' },
  { seconds: 1, name: 'second' },
] as const

/**
 * Formats an age using the largest unit that gives a value of at least 2.
 *
 * @example
 * formatAge(0.4) // 'less than a second'
 * formatAge(90) // '90 seconds'
 * formatAge(7200) // '2 hours'
 */
export function formatAge(seconds: number): string {
  if (seconds < 1) {
    return 'less than a second'
  }

  const unit = units.find((candidate) => seconds >= 2 * candidate.seconds) ?? units[3]
  const count = Math.floor(seconds / unit.seconds)
  return `${count} ${unit.name}${count === 1 ? '' : 's'}`
}

/** Returns the prefix that marks a capped count as a lower bound. */
export function atLeast({ isPartial }: { readonly isPartial?: boolean }): string {
  return isPartial === true ? 'at least ' : ''
}

/** Formats a timestamp in UTC. */
export function formatTimestamp(epochMs: number): string {
  return new Date(epochMs).toISOString().replace('T', ' ').replace('.000Z', 'Z')
}

/** Formats a relative time, such as `3 minutes ago` or `in 3 minutes`. */
export function formatRelativeTime(momentMs: number, nowMs: number): string {
  const seconds = (nowMs - momentMs) / 1000
  return seconds >= 0 ? `${formatAge(seconds)} ago` : `in ${formatAge(-seconds)}`
}

/** Describes a backlog, such as `1204 events are waiting, the oldest for 3 hours`. */
export function describeWaitingEvents(events: number, sinceMs: number, nowMs: number): string {
  const age = formatAge(Math.max(0, nowMs - sinceMs) / 1000)
  return events === 1 ? `1 event has been waiting for ${age}` : `${events} events are waiting, the oldest for ${age}`
}

/** Formats the time to drain: a duration, `grows`, or `blocked` if the entire backlog is behind failed events. */
export function formatTimeToDrain(throughput: Throughput | undefined): string {
  if (throughput === undefined) {
    return '-'
  }

  const { written, delivered, secondsLeft, isBlocked } = throughput
  if (secondsLeft === 0) {
    return isBlocked ? 'blocked' : '-'
  }
  if (secondsLeft === null) {
    return written > delivered ? 'grows' : '?'
  }
  return throughput.isPartial && secondsLeft < 1 ? '?' : atLeast(throughput) + formatAge(secondsLeft)
}
