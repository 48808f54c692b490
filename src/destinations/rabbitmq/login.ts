import { z } from 'zod'
import { parseJsonSecret } from '../shared/json-secret.js'
import { SecretError, type Warn } from '../shared/secret-reader.js'
import { isKeyPair, tlsOptions, type TlsSecret, tlsSecretProperties, warnOfUnusedTls } from '../shared/tls-secret.js'

const text = z.string().min(1).optional()
const secretSchema = z.object({ username: text, password: text, ...tlsSecretProperties })

export interface Login {
  /** Without a user, the broker takes its name from the client certificate. */
  readonly user: { readonly username: string; readonly password: string } | undefined
  readonly tls: TlsSecret
}

/** @throws SecretError if the secret cannot log in to the broker at `url`. */
export function parseLogin(url: string, json: string, warn: Warn): Login {
  const { username, password, ...secret } = parseJsonSecret(json, secretSchema, warn)
  const usesTls = new URL(url).protocol === 'amqps:'
  if (username === undefined || password === undefined) {
    if (usesTls && (username ?? password) === undefined && secret.cert !== undefined) {
      return { user: undefined, tls: tlsOptions(secret, warn) }
    }
    throw new SecretError(
      'SecretInvalid',
      'the secret needs "username" and "password". With amqps://, "cert" and "key" can replace both',
    )
  }
  const user = { username, password }
  if (!usesTls) {
    warnOfUnusedTls(secret, 'Use amqps://', warn)
    return { user, tls: {} }
  }
  // The password may be all that the broker asks for, so these properties can have another purpose in a shared secret.
  if ((secret.cert ?? secret.key) !== undefined && !isKeyPair(secret)) {
    warn('"cert" and "key" in the secret are ignored, because they are not a PEM certificate and its private key')
    return { user, tls: tlsOptions({ ca: secret.ca }, warn) }
  }
  return { user, tls: tlsOptions(secret, warn) }
}
