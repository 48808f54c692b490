import type { ErasureSelector } from '../../core/model/erasure.js'
import {
  buildErasurePreviewNotes,
  describeMatch,
  describePartialMatches,
} from '../../operations/format/erasure-text.js'
import { printable } from '../../platform/escape.js'
import { pluralize } from '../../platform/text.js'
import type { ErasurePreview, MatchGroup, PartialMatches } from '../../store/erasure/erasure.js'
import { tableLines } from './text.js'
import { wrapProse } from './wrap.js'

/** Formats the result of an erasure's dry run. */
export function formatErasurePreview(
  preview: Omit<ErasurePreview, 'digest'>,
  selector: ErasureSelector,
  width?: number,
): string {
  const { events, undelivered, queued, sample, matches, partial } = preview
  const summary = `${pluralize(events, 'event')} would be erased: ${undelivered} never delivered, ${queued} still queued for a destination`

  const lines = [...wrapProse(summary, width), ...sample.map((id) => printable(id))]
  if (sample.length > 0 && events > sample.length) {
    lines.push(`and ${events - sample.length} more`)
  }
  if (matches.length > 0) {
    lines.push('', ...formatMatchTable(matches, 'EVENTS', 'MATCH'))
  }
  lines.push(...buildErasurePreviewNotes(preview, selector), '')
  if (partial.matches.length > 0) {
    lines.push(formatPartialMatches(partial, selector, width))
  }
  return lines.join('\n')
}

/** Formats the matches that the operator has to decide about. Returns an empty string if there are none. */
export function formatPartialMatches(partial: PartialMatches, selector: ErasureSelector, width?: number): string {
  if (partial.matches.length === 0) {
    return ''
  }

  const introduction = wrapProse(describePartialMatches(partial, selector), width)
  return [...introduction, ...formatMatchTable(partial.matches, 'COUNT', 'PARTIAL MATCH'), ''].join('\n')
}

function formatMatchTable(matches: readonly MatchGroup[], countTitle: string, matchTitle: string): readonly string[] {
  return tableLines<MatchGroup>(
    [
      { title: countTitle, align: 'right', value: (match) => String(match.events) },
      { title: matchTitle, value: describeMatch },
      { title: 'EXAMPLE', value: ({ example }) => example },
      { title: 'ITS TYPE', value: ({ eventType }) => eventType ?? '-' },
    ],
    matches,
  )
}
