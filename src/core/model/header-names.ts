// The rules for header names that the writer and the relay share.

/** CloudEvents 1.0: attribute names should not exceed 20 characters. */
export const MAX_ATTRIBUTE_NAME_LENGTH = 20

/** Matches whole names because a header such as `cookieConsent` is harmless. */
const CREDENTIAL_NAME = /^((proxy)?authorization|(set)?cookie|x?apikey|xauthtoken|xamzsecuritytoken)$/
const SECRET_SUFFIX =
  /(auth(orization|pw)?|cookies?|(api|access|private|secret|subscription)key|token|jwt|secret|passw(or)?d|credentials?)$/

/** Reduces a name to its ASCII letters and digits in lowercase. A name without any stays distinct. */
export function normalizeHeaderName(name: string): string {
  return keepLettersAndDigits(name) || name
}

/** Returns a header's CloudEvents attribute name, such as `xcorrelationid` for `X-Correlation-Id`. It can be empty. */
export function toAttributeName(name: string): string {
  return keepLettersAndDigits(name).slice(0, MAX_ATTRIBUTE_NAME_LENGTH)
}

/** Returns whether a name belongs to a well-known credential header. */
export function isCredentialName(name: string): boolean {
  return CREDENTIAL_NAME.test(keepLettersAndDigits(name))
}

/**
 * Returns whether a name suggests a credential, as `HTTP_COOKIE` and `accessToken` do. This includes every well-known
 * credential header, but also harmless names, so it isn't certain enough to fail a write.
 */
export function suggestsCredential(name: string): boolean {
  return SECRET_SUFFIX.test(keepLettersAndDigits(name))
}

function keepLettersAndDigits(name: string): string {
  return name.replace(/[^A-Za-z0-9]/g, '').toLowerCase()
}
