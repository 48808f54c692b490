/** Deeper levels stay on one line, because indentation grows with the square of the depth. */
const maxDepth = 16
/** Text that would exceed this many lines isn't indented, to limit browser memory use. */
const maxLines = 20_000

const tokens = /"(?:[^"\\]|\\.)*"?|[{[]\s*[}\]]|[{}[\],:]|\s+/g

/** Indents JSON text that may be truncated. Avoids parsing so that numbers keep their precision. */
export function indentJson(json: string): string {
  let depth = 0
  let lines = 1
  const lineBreak = (indent: number, isWanted: boolean): string =>
    isWanted && ++lines <= maxLines ? `\n${'  '.repeat(Math.max(0, indent))}` : ''

  const indented = json.replace(tokens, (token) => {
    switch (token) {
      case '{':
      case '[':
        depth += 1
        return token + lineBreak(depth, depth <= maxDepth)
      case '}':
      case ']':
        depth -= 1
        return lineBreak(depth, depth < maxDepth) + token
      case ',':
        return token + lineBreak(depth, depth <= maxDepth)
      case ':':
        return ': '
      default:
        return token.startsWith('"') ? token : token.replace(/\s/g, '')
    }
  })
  return lines > maxLines ? json : indented
}
