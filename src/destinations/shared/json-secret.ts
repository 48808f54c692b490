import type { z } from 'zod'
import { parseJsonObject } from '../../platform/json.js'
import { quoteOrRedactName } from './credentials.js'
import { SecretError, type Warn } from './secret-reader.js'

/**
 * Parses a secret as a JSON object. Errors include property names, but never values or the JSON parser's message.
 *
 * @param onUnknown - called for each property that isn't in the schema, and may throw
 * @throws SecretError
 */
export function parseJsonSecret<Schema extends z.ZodObject>(
  text: string,
  schema: Schema,
  onUnknown: Warn,
): z.output<Schema> {
  const knownNames = Object.keys(schema.shape)
  const allowedList = knownNames.map((name) => `"${name}"`).join(', ')

  const value = parseJsonObject(text.trim())
  if (value === undefined) {
    throw new SecretError('SecretInvalid', `the secret must be a JSON object. Allowed properties: ${allowedList}`)
  }

  for (const name of Object.keys(value)) {
    if (!knownNames.includes(name)) {
      onUnknown(`the secret has an unknown property ${quoteOrRedactName(name)}. Allowed properties: ${allowedList}`)
    }
  }

  const result = schema.safeParse(value)
  if (result.success) {
    return result.data
  }

  const [issue] = result.error.issues
  const expected = issue?.path[0] === 'headers' ? 'an object with a string for each header' : 'a non-empty string'
  throw new SecretError('SecretInvalid', `"${String(issue?.path[0])}" in the secret must be ${expected}`)
}
