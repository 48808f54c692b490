import { z } from 'zod'

export function isLoopback({ hostname }: URL): boolean {
  return /^(localhost|127(\.\d{1,3}){3}|\[::1\])$/.test(hostname)
}

/**
 * Validates a URL without a user or password.
 *
 * @param rule - says what `isAllowed` checks, and begins with "must"
 * @param explain - may add a sentence about a URL that is not allowed
 */
export function endpointUrl(
  isAllowed: (url: URL) => boolean,
  rule: string,
  explain?: (url: URL) => string | undefined,
): z.ZodString {
  return z.string().superRefine((text, context) => {
    const url = URL.canParse(text) && !/\s/.test(text) ? new URL(text) : undefined
    if (url !== undefined && url.username + url.password !== '') {
      context.addIssue('must not contain a user or password: put them in the secret that secretArn or secretEnv names')
    } else if (url === undefined || url.hostname === '' || !isAllowed(url)) {
      const explanation = url && explain?.(url)
      context.addIssue(explanation === undefined ? rule : `${rule}. ${explanation}`)
    }
  })
}
