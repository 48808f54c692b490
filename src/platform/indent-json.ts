/** Deeper levels stay on one line, because indentation grows with the square of the depth. */
const MAX_DEPTH = 16
/** Text that would exceed this many lines isn't indented, to limit browser memory use. */
const MAX_LINES = 20_000

const TOKEN_PATTERN = /"(?:[^"\\]|\\.)*"?|[{[]\s*[}\]]|[{}[\],:]|\s+/g

/** Indents JSON text that may be truncated. Avoids parsing so that numbers keep their precision. */
export function indentJson(json: string): string {
  let depth = 0
  let lines = 1
  const lineBreak = (indent: number, shouldBreak: boolean): string =>
    shouldBreak && ++lines <= MAX_LINES ? `\n${'  '.repeat(Math.max(0, indent))}` : ''

  const indented = json.replace(TOKEN_PATTERN, (token) => {
    switch (token) {
      case '{':
      case '[':
        depth += 1
        return token + lineBreak(depth, depth <= MAX_DEPTH)
      case '}':
      case ']':
        depth -= 1
        return lineBreak(depth, depth < MAX_DEPTH) + token
      case ',':
        return token + lineBreak(depth, depth <= MAX_DEPTH)
      case ':':
        return ': '
      default:
        return token.startsWith('"') ? token : token.replace(/\s/g, '')
    }
  })
  return lines > MAX_LINES ? json : indented
}
