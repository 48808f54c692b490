const ALLOWED_TIMES =
  'It must be a time in UTC, e.g. 2026-11-29 or 2026-11-29T10:00; a time with an offset, e.g. 2026-11-29 10:00:00+01; ' +
  'now, today or yesterday; a relative time in the past, e.g. 30m, 1h30m, 2d or 1w; or 13-digit milliseconds since 1970.'

const DAY_MS = 86_400_000
const unitMs: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: DAY_MS, w: 7 * DAY_MS }

const DURATION_PATTERN = /^(?:\d{1,5} ?[smhdw] ?){1,5}(?:ago)?$/
const TIMESTAMP_PATTERN =
  /^(\d{4}-\d\d-\d\d)(?:[t ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?) ?(?:z|utc|([+-]\d\d)(?::?(\d\d))?)?)?$/

/**
 * Matches an ambiguous `M`, which means months in Grafana, Elasticsearch and ISO 8601. After a larger unit or before
 * seconds, it can only mean minutes.
 */
const monthsOrMinutes = /^(\d+) ?M(?! ?\d+ ?[sS])/

/**
 * Parses a user-entered time into epoch milliseconds. Returns null if it's invalid or ambiguous. The time zone defaults
 * to UTC, a date means the start of that day, and a duration is subtracted from `nowMs`.
 */
export function parseTime(input: string, nowMs: number): number | null {
  if (findAmbiguity(input.trim()) !== undefined) {
    return null
  }

  const text = input.trim().toLowerCase()
  const midnightMs = nowMs - (nowMs % DAY_MS)
  if (text === 'now') {
    return nowMs
  }
  if (text === 'today') {
    return midnightMs
  }
  if (text === 'yesterday') {
    return midnightMs - DAY_MS
  }

  // A number with 12 or 14 digits could be a compact date, such as 202612161000.
  if (/^\d{13}$/.test(text)) {
    return Number(text)
  }
  return DURATION_PATTERN.test(text) ? Math.max(0, nowMs - parseDurationMs(text)) : parseTimestamp(text)
}

/** Explains why `parseTime` rejected the input and what to enter instead. */
export const explainInvalidTime = (input: string): string => findAmbiguity(input.trim()) ?? ALLOWED_TIMES

function findAmbiguity(text: string): string | undefined {
  const [, count] = monthsOrMinutes.exec(text) ?? []
  if (count !== undefined && DURATION_PATTERN.test(text.toLowerCase())) {
    return `M can mean months or minutes. Write ${Number(count) * 30}d for months, or ${count}m for minutes.`
  }
  return undefined
}

function parseDurationMs(text: string): number {
  return [...text.matchAll(/(\d+) ?(\w)/g)].reduce(
    (sum, [, count, unit = '']) => sum + Number(count) * (unitMs[unit] ?? 0),
    0,
  )
}

function parseTimestamp(text: string): number | null {
  const [, date, time = '00:00', zoneHours = '+00', zoneMinutes = '00'] = TIMESTAMP_PATTERN.exec(text) ?? []
  if (date === undefined) {
    return null
  }

  const epochMs = Date.parse(`${date}T${time}${zoneHours}:${zoneMinutes}`)
  // Check the date because JavaScript rolls February 31 over into March.
  return !Number.isNaN(epochMs) && new Date(date).toISOString().startsWith(date) ? epochMs : null
}
