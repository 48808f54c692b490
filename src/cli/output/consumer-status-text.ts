// Formats the consumers' section of `outbox status`.
import { appendSchemaFlag } from '../../config/problem.js'
import { judgeConsumer } from '../../operations/consumers/condition.js'
import { consumerCommandLine, formatFlag, MISSING_REASON } from '../../operations/format/command-line.js'
import {
  conditionAdvice,
  describeError,
  describeSummary,
  errorCodeNotes,
} from '../../operations/consumers/outcome-text.js'
import { formatRelativeTime } from '../../operations/format/text.js'
import { printable, shellQuote } from '../../platform/escape.js'
import { pluralize } from '../../platform/text.js'
import type { ConsumerSummary } from '../../store/consumers/summaries.js'
import { wrapProse } from './wrap.js'

const MAX_GROUPS = 5

interface Layout {
  readonly nowMs: number
  readonly schema: string
  readonly width: number | undefined
}

/** Formats a line for each consumer. Its errors and the next steps follow it. */
export function formatConsumers(summaries: readonly ConsumerSummary[], layout: Layout): string[] {
  const { nowMs, width } = layout
  const nameWidth = Math.max(...summaries.map(({ name }) => printable(name).length), 'CONSUMER'.length)
  const formatRow = (name: string, text: string): string[] =>
    wrapProse(text, width, `${printable(name).padEnd(nameWidth)}  `)

  return [
    ...formatRow('CONSUMER', 'STATE'),
    ...summaries.flatMap((summary) => [
      ...formatRow(summary.name, describeSummary(summary, nowMs)),
      ...formatGroups(summary, layout),
      ...listSteps(summary, layout).flatMap((step) => wrapProse(printable(step), width, '  ')),
    ]),
  ]
}

function formatGroups({ groups }: ConsumerSummary, { nowMs, width }: Layout): string[] {
  const shown = groups.slice(0, MAX_GROUPS).map((group) => ({ ...group, count: String(group.failing + group.gaveUp) }))
  const countWidth = Math.max(...shown.map(({ count }) => count.length))

  const lines = shown.flatMap((group) => {
    const note = Object.hasOwn(errorCodeNotes, group.errorCode) ? ` (${errorCodeNotes[group.errorCode]})` : ''
    const text = `${describeError(group)}${note}, last seen ${formatRelativeTime(group.lastAtMs, nowMs)}, such as ${group.eventId}`
    return wrapProse(printable(text), width, `  ${group.count.padStart(countWidth)}  `)
  })
  return groups.length > MAX_GROUPS
    ? [...lines, `  and ${pluralize(groups.length - MAX_GROUPS, 'other error')}`]
    : lines
}

function listSteps(summary: ConsumerSummary, { nowMs, schema }: Layout): string[] {
  const { name, failing, gaveUp, groups } = summary
  const format = (command: string): string => appendSchemaFlag(command, schema)
  const condition = judgeConsumer(summary, nowMs)
  if (condition === 'ok') {
    return []
  }
  if (condition !== 'failing') {
    // Without a start, the list would search the whole history. PostgreSQL can round the time up.
    const fromMs = summary.hasMoreUnhandled ? undefined : (summary.unhandledSinceMs ?? 0) - 1
    const list = format(consumerCommandLine('list', { consumer: name, state: 'unhandled', fromMs }))
    return [`Action required: ${conditionAdvice[condition]}`, `To list the events: ${list}`]
  }

  const example = groups.find(({ errorCode }) => errorCode !== 'NotTried') ?? groups[0]
  const steps = [`To read an error's message: ${format(`outbox show ${shellQuote(example?.eventId ?? '')} --payload`)}`]
  if (failing > 0) {
    steps.push('Failing events are retried automatically, so they succeed after you fix the cause')
  }
  if (gaveUp > 0) {
    steps.push(
      `After you fix the cause, retry the events that gave up: ${format(consumerCommandLine('retry', { consumer: name }))}`,
    )
  }
  // Don't fill in an ID. Most failures need a fix, and a pasted discard would drop an arbitrary event.
  const discard = `outbox discard ${formatFlag('--consumer', name)} --id <id> ${MISSING_REASON}`
  return [...steps, `If an event can never succeed: ${format(discard)}`]
}
