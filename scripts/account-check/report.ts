// Formats the account check's results as Markdown that's safe to paste into a bug report.
import { homedir, tmpdir } from 'node:os'
import path from 'node:path'
import { root } from '../build.mjs'
import { maskIdentifiers } from '../../src/operations/format/mask-identifiers.js'
import { formatDifference } from '../data-api/differences.js'
import type { CheckResult, Observation } from './runner.js'

export interface Report {
  readonly commit: string
  readonly region: string
  readonly engineVersion: string
  /** Says which results an emulator forced. It's undefined on AWS. */
  readonly emulation?: string | undefined
  /** The names of all checks, including those that have no result yet. */
  readonly checkNames: readonly string[]
  readonly results: readonly CheckResult[]
}

/** Matches the value in `"password": "…"`, `PASSWORD '…'` and `password=…`. */
const PASSWORD = /(password\\?"?\s*[:=]\s*|password\s+(?='))(\\?"(?:[^"\\]|\\[^"])*\\?"|'[^']*'|\S+)/gi

export function formatReport({ commit, region, engineVersion, emulation, checkNames, results }: Report): string {
  const rows = checkNames.map((name) => {
    const result = results.find((candidate) => candidate.name === name)
    return result === undefined ? `| ${name} | Not run | |` : `| ${name} | ${result.outcome} | ${result.seconds} s |`
  })
  const details = results.flatMap(({ name, observations }) => [`## ${name}`, ...observations.map(formatObservation)])

  const facts = [`- Commit: ${commit}`, `- Region: ${region}`, `- Engine: Aurora PostgreSQL ${engineVersion}`]
  if (emulation !== undefined) {
    facts.push(`- Emulated: ${emulation}`)
  }

  const blocks = [
    '# Outbox Relay account check',
    facts.join('\n'),
    ['| Check | Result | Duration |', '| --- | --- | --- |', ...rows].join('\n'),
    ...formatDifferences(results),
    ...details,
  ]
  return `${blocks.join('\n\n')}\n`
}

/** Returns the blocks of the section on differences, or none if there are no differences. */
export function formatDifferences(results: readonly CheckResult[]): string[] {
  const differences = results.flatMap((result) => result.differences)
  if (differences.length === 0) {
    return []
  }
  return [
    "## Differences that don't fail the check",
    "AWS didn't behave as we expected in these cases, but Outbox Relay doesn't rely on them. " +
      'Please attach this report to an issue in our repository so that we can correct our assumptions.',
    ...differences.map((difference) => formatAsText(formatDifference(difference))),
  ]
}

export const formatObservation = ({ outcome, expected, seen }: Observation): string =>
  `**${outcome}.** Expected: ${expected}. Seen:\n\n${formatAsText(seen)}`

/** Masks and indents the text so that Markdown shows it literally, regardless of what it contains. */
function formatAsText(text: string): string {
  const lines = mask(text).split(/\r\n?|\n/)
  return lines.map((line) => `    ${line}`).join('\n')
}

function mask(text: string): string {
  let masked = text.replaceAll(PASSWORD, '$1<password>')
  for (const folder of [root, tmpdir(), homedir()].map((name) => path.resolve(name))) {
    // In a container, the home directory can be the root of the file system.
    if (folder !== path.sep) {
      masked = masked.replaceAll(folder + path.sep, '<path>/')
    }
  }
  return maskIdentifiers(masked)
}
