import { z } from 'zod'
import { SECRET_PROPERTY_NAMES } from './credentials.js'

export function isLoopback({ hostname }: URL): boolean {
  return /^(localhost|127(\.\d{1,3}){3}|\[::1\])$/.test(hostname)
}

/**
 * Returns a schema for a URL without a username or password.
 *
 * @param rule - the error message to use if `isAllowed` fails, starting with "must"
 * @param explain - returns an optional sentence to append to that message
 */
export function endpointUrl(
  isAllowed: (url: URL) => boolean,
  rule: string,
  explain?: (url: URL) => string | undefined,
): z.ZodString {
  return z.string().superRefine((text, context) => {
    const url = URL.canParse(text) && !/\s/.test(text) ? new URL(text) : undefined
    if (url !== undefined && url.username + url.password !== '') {
      context.addIssue(`must not contain a user or password: store them in a secret and set ${SECRET_PROPERTY_NAMES}`)
    } else if (url === undefined || url.hostname === '' || !isAllowed(url)) {
      const explanation = url && explain?.(url)
      context.addIssue(explanation === undefined ? rule : `${rule}. ${explanation}`)
    }
  })
}
