import { createSecureContext } from 'node:tls'
import { z } from 'zod'
import { SecretError, type Warn } from './secret-reader.js'

/** Without this option, `NODE_TLS_REJECT_UNAUTHORIZED=0` would disable the check of a server's certificate. */
export const VERIFY_CERTIFICATE = { rejectUnauthorized: true } as const

/** Treats empty values as unset because secret templates may leave unused properties blank. */
const optionalString = z
  .preprocess((value) => (value === '' || value === null ? undefined : value), z.string().optional())
  .optional()

/** Optional secret properties for destinations that use TLS. */
export const tlsSecretProperties = {
  /** The PEM certificates of a private certificate authority. */
  ca: optionalString,
  /** The client's PEM certificate, followed by any intermediate certificates. */
  cert: optionalString,
  key: optionalString,
  /** Decrypts `key`. */
  passphrase: optionalString,
}

export type TlsSecret = z.output<z.ZodObject<typeof tlsSecretProperties>>

/**
 * Returns the options for a TLS connection.
 *
 * @throws SecretError if the certificates or key are invalid.
 */
export function resolveTlsOptions({ ca, cert, key, passphrase }: TlsSecret, warn: Warn): TlsSecret {
  // Node.js silently accepts an invalid CA and then rejects every server certificate.
  if (ca !== undefined && !/-----BEGIN [A-Z\d ]*CERTIFICATE-----(?!\\n)/.test(ca)) {
    throw new SecretError(
      'SecretInvalid',
      '"ca" in the secret must contain PEM certificates, including their line breaks',
    )
  }

  if (cert === undefined && key === undefined) {
    if (passphrase !== undefined) {
      warn('"passphrase" in the secret is ignored because "key" is not set')
    }
    return { ca }
  }

  if (!isKeyPair({ cert, key, passphrase })) {
    const expected = 'a certificate and its private key, as PEM text. An encrypted key also needs "passphrase"'
    throw new SecretError('SecretInvalid', `"cert" and "key" in the secret must be ${expected}`)
  }
  return { ca, cert, key, passphrase }
}

export function isKeyPair({ cert, key, passphrase }: TlsSecret): boolean {
  if (cert === undefined || key === undefined) {
    return false
  }

  try {
    createSecureContext({ cert, key, passphrase })
    return true
  } catch {
    return false
  }
}

/** Warns about TLS properties on an unencrypted connection. `fix` explains how to enable TLS. */
export function warnAboutUnusedTls(secret: TlsSecret, fix: string, warn: Warn): void {
  for (const name of Object.keys(tlsSecretProperties) as (keyof TlsSecret)[]) {
    if (secret[name] !== undefined) {
      warn(`"${name}" in the secret is ignored because the connection does not use TLS. ${fix}`)
    }
  }
}
