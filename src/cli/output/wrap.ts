// Wraps prose without splitting anything that users copy. Messages are plain strings that also appear in JSON and
// logs, so commands are recognized by their syntax. When in doubt, a pattern matches too much and leaves a line long.

const DOUBLE_QUOTED = String.raw`"(?:\\.|[^"\\])*"`
/** A quote after a letter or digit is an apostrophe. */
const SINGLE_QUOTED = String.raw`(?<!\w)'[^']*'`
/** A quoted string, an escaped character or a `<placeholder>`. */
const LITERAL = String.raw`${DOUBLE_QUOTED}|${SINGLE_QUOTED}|\x60[^\x60]*\x60|\\\S|<\w[\w ]*>`
const WORD = `(?:${LITERAL}|[^ ])+`
const SPACE_IN_CLAUSE = '(?<![.,;:)]) '

const FLAG = `--(?:${WORD})?(?:${SPACE_IN_CLAUSE}(?!--)${WORD})?`
/** Anything other than a plain word, such as an ID. */
const OPERAND = String.raw`(?![A-Za-z]+[.,;:)]*(?: |$)|\()${WORD}`
/** An unquoted value can end with a period or colon, so neither ends a command if another flag follows. */
const ARGUMENTS = `(?:(?<![,;]) ${FLAG}|${SPACE_IN_CLAUSE}${OPERAND})*`
const OUTBOX_COMMAND = String.raw`\boutbox [a-z]+(?: [a-z][\w-]*(?= --))?${ARGUMENTS}`
const OTHER_COMMAND = String.raw`\b(?:npm|npx|aws|cdk|terraform)(?:${SPACE_IN_CLAUSE}${WORD})+`

const SQL_VERB =
  'ALTER|ANALYZE|CALL|CREATE|DELETE|DROP|GRANT|INSERT INTO|REINDEX|RENAME|REVOKE|SELECT|SET|SHOW|UPDATE|VACUUM'
const SQL_END = String.raw`(?<!\.)\. |; [a-z]|, (?:and|or|then) `
const SQL = String.raw`\b(?:${SQL_VERB}) (?!(?:command|permission|privilege)s? )(?:${LITERAL}|(?!${SQL_END}).)+`
const JSON_TEXT = String.raw`\{.*\}|\[["{\d].*\]`

/** Matches the text between two possible line breaks, including its leading spaces. */
const UNBREAKABLE = new RegExp(
  ` *(?:${OUTBOX_COMMAND}|${OTHER_COMMAND}|${FLAG}${ARGUMENTS}|${SQL}|${JSON_TEXT}|${LITERAL}|[^ ])+`,
  'g',
)

/** Returns whether every line fits. Everything fits if the width is unknown or 0. */
export function fitsWidth(lines: readonly string[], width: number | undefined): boolean {
  return !width || lines.every((line) => line.length <= width)
}

/**
 * Wraps one line of prose. A command, quoted value, SQL statement or JSON value that's too long gets a separate line,
 * which the terminal displays in multiple rows but still copies as one.
 *
 * @param prefix - starts the first line. Later lines are indented by its length.
 */
export function wrapProse(text: string, width: number | undefined, prefix = ''): string[] {
  if (fitsWidth([prefix + text], width)) {
    return [prefix + text]
  }

  const bullet = /^ *(?:- )?/.exec(text)?.[0] ?? ''
  const parts = text.slice(bullet.length).match(UNBREAKABLE) ?? []
  return fillLines(parts, width, prefix + bullet)
}

/** Formats a comma-separated list, breaking lines only between items. */
export function wrapList(items: readonly string[], width: number | undefined, prefix = ''): string[] {
  const parts = items.map((item, index) => (index < items.length - 1 ? ` ${item},` : ` ${item}`))
  return fillLines(parts, width, prefix)
}

function fillLines([first = '', ...rest]: readonly string[], width: number | undefined, prefix: string): string[] {
  const lines: string[] = []
  let line = prefix + first.trimStart()

  for (const part of rest) {
    if (fitsWidth([line + part], width)) {
      line += part
    } else {
      lines.push(line)
      line = ' '.repeat(prefix.length) + part.trimStart()
    }
  }

  return [...lines, line]
}
