// Formats the account check's results as Markdown that's safe to paste into a bug report.
import { homedir, tmpdir } from 'node:os'
import path from 'node:path'
import { root } from '../build.mjs'
import { maskIdentifiers } from '../../src/operations/format/mask-identifiers.js'
import type { CheckResult, Observation } from './runner.js'

export interface Report {
  readonly commit: string
  readonly region: string
  readonly engineVersion: string
  /** The names of all checks, including those that have no result yet. */
  readonly checkNames: readonly string[]
  readonly results: readonly CheckResult[]
}

/** Matches the value in `"password": "…"`, `PASSWORD '…'` and `password=…`. */
const PASSWORD = /(password\\?"?\s*[:=]\s*|password\s+(?='))(\\?"(?:[^"\\]|\\[^"])*\\?"|'[^']*'|\S+)/gi

export function formatReport({ commit, region, engineVersion, checkNames, results }: Report): string {
  const rows = checkNames.map((name) => {
    const result = results.find((candidate) => candidate.name === name)
    return result === undefined ? `| ${name} | Not run | |` : `| ${name} | ${result.outcome} | ${result.seconds} s |`
  })
  const details = results.flatMap(({ name, observations }) => [`## ${name}`, ...observations.map(formatObservation)])

  const blocks = [
    '# Outbox Relay account check',
    `- Commit: ${commit}\n- Region: ${region}\n- Engine: Aurora PostgreSQL ${engineVersion}`,
    ['| Check | Result | Duration |', '| --- | --- | --- |', ...rows].join('\n'),
    ...details,
  ]
  return `${blocks.join('\n\n')}\n`
}

/** Indents what was seen so that Markdown shows it as text, regardless of what it contains. */
export function formatObservation({ outcome, expected, seen }: Observation): string {
  const lines = mask(seen).split(/\r\n?|\n/)
  return `**${outcome}.** Expected: ${expected}. Seen:\n\n${lines.map((line) => `    ${line}`).join('\n')}`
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
