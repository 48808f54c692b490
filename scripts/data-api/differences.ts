// The text format of the differences that `npm run data-api-check` prints and the account check reads.
import type { Fact } from './facts.js'
import type { Mismatch } from './replay.js'

/** A response that we didn't expect. */
export interface Difference extends Mismatch {
  readonly subject: string
}

/** This section comes last in the output. */
const OTHER_DIFFERENCES = "Outbox Relay doesn't rely on these facts, but please report their differences in an issue:"

export const toDifference = ({ id, evidence, situation }: Fact, mismatch: Mismatch): Difference => ({
  subject: `${id} (${evidence}): ${situation}`,
  ...mismatch,
})

export const formatDifference = ({ subject, expected, seen }: Difference): string =>
  `${subject}\n  Expected: ${expected}\n  Seen: ${seen}`

export const formatOtherDifferences = (differences: readonly Difference[]): string =>
  ['', OTHER_DIFFERENCES, ...differences.map(formatDifference)].join('\n')

/** Separates the differences that don't fail the check from the rest of its output. */
export function splitOutput(output: string): { readonly summary: string; readonly otherDifferences: Difference[] } {
  const [summary = '', section = ''] = output.split(OTHER_DIFFERENCES)
  const entries = [...section.matchAll(/^(.+)\n {2}Expected: (.*)\n {2}Seen: (.*)$/gm)]
  return {
    summary,
    otherDifferences: entries.map(([, subject = '', expected = '', seen = '']) => ({ subject, expected, seen })),
  }
}
