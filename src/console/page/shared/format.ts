import { areCountsLimited, type Backlog } from '../../../core/model/backlog.js'
import { atLeast } from '../../../operations/format/text.js'

/** Formats a number, such as `1,204`. */
export const formatGroupedNumber = (value: number) =>
  value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 })

/** Formats a count with its noun, such as `1,204 events`. */
export const formatCountWithNoun = (count: number, noun: string) =>
  `${formatGroupedNumber(count)} ${noun}${count === 1 ? '' : 's'}`

const units = [
  [86_400, 'd'],
  [3600, 'h'],
  [60, 'min'],
  [1, 's'],
] as const

/** Formats an age for tables, such as `45 s` or `12 min`. Uses the largest unit that gives a value of at least 2. */
export function formatShortAge(seconds: number): string {
  const [size, name] = units.find(([unit]) => seconds >= 2 * unit) ?? units[3]
  return `${Math.max(0, Math.floor(seconds / size))} ${name}`
}

/** Formats a time such as `06:20:31 UTC`, adding the date unless it's today. Uses UTC to match the filters. */
export function formatClockTime(atMs: number, nowMs: number): string {
  const time = formatUtcTime(atMs).slice(11)
  if (formatUtcTime(atMs).slice(0, 10) === formatUtcTime(nowMs).slice(0, 10)) {
    return time
  }
  return `${new Date(atMs).toLocaleDateString('en-GB', { day: 'numeric', month: 'short', timeZone: 'UTC' })} ${time}`
}

/** Formats a timestamp as in logs, such as `2026-12-17 06:20:31 UTC`. */
export const formatUtcTime = (atMs: number) => `${new Date(atMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`

export const destinationLabel = (destination: string) => (destination === '' ? 'no route' : destination)

/** Marks the spaces that would be invisible in an ID: leading, trailing and repeated ones. */
export const showSpaces = (id: string) => id.replace(/^ +| +$| {2,}/g, (spaces) => '␣'.repeat(spaces.length))

export const capitalizeFirst = (text: string) => text.charAt(0).toUpperCase() + text.slice(1)

/** Formats a backlog count, marking it as a lower bound if counting stopped at the limit. */
export function formatQueuedCount(count: number, backlogs: readonly Backlog[]): string {
  return atLeast({ isPartial: count > 0 && areCountsLimited(backlogs) }) + formatGroupedNumber(count)
}
