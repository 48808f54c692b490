// Reads header values as source text because parsing them would round large numbers.
import { isCredentialName, suggestsCredential } from '../../core/model/header-names.js'

const JSON_TOKEN = /"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s"[\]{},:]+/g
/** Matches a bearer token or a JSON Web Token. */
const TOKEN_VALUE = /^([Bb]earer \S+$|eyJ[\w-]+\.)/

/**
 * Returns the JSON tokens of each header's value. If a name is repeated, its last value wins, as in `JSON.parse`.
 *
 * @param json - a valid JSON object
 */
export function tokenizeValues(json: string): ReadonlyMap<string, readonly string[]> {
  const tokensByHeader = new Map<string, readonly string[]>()
  let member: string[] = []
  let depth = 0

  for (const token of json.match(JSON_TOKEN)?.slice(1) ?? []) {
    if (depth === 0 && (token === ',' || token === '}')) {
      const [name = '""', , ...value] = member
      tokensByHeader.set(parseString(name), value)
      member = []
      continue
    }

    if (token === '[' || token === '{') {
      depth += 1
    } else if (token === ']' || token === '}') {
      depth -= 1
    }
    member.push(token)
  }
  return tokensByHeader
}

/**
 * Returns whether a header might contain a credential at any depth. Frameworks store a request's headers as arrays
 * (`"Cookie": ["..."]`), as nested objects, as pairs (`[["Cookie", "..."]]`) or as lines (`["Cookie: ..."]`).
 */
export function mayContainCredential(header: string, tokens: readonly string[]): boolean {
  return (
    isCredentialName(header) ||
    tokens.some((token, index) => {
      // A number or boolean, such as a fencing token, isn't a secret.
      if (!token.startsWith('"')) {
        return false
      }

      const text = parseString(token)
      const [name = ''] = text.split(':', 1)
      const isFollowedByValue = name !== text || tokens[index + 1] === ':' || tokens[index + 1] === ','
      const namesCredential = isFollowedByValue ? suggestsCredential(name) : isCredentialName(name)
      return suggestsCredential(header) || namesCredential || TOKEN_VALUE.test(text)
    })
  )
}

function parseString(token: string): string {
  return JSON.parse(token) as string
}
