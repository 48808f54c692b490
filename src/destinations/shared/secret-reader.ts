import { ConfigurationError } from '../../core/model/errors.js'
import type { DestinationFault } from '../../core/model/outcome.js'
import type { Clock } from '../../platform/clock.js'
import { systemClock } from '../../platform/system-clock.js'
import { describeFailure } from './classify.js'
import type { ConnectOptions } from './connection.js'
import type { CredentialSource, SecretErrorCode } from './credentials.js'

/** How long to cache a secret. This is the maximum delay before a rotation is picked up. */
const CACHE_MS = 5 * 60_000
/**
 * How long to cache credentials that the destination rejected. This avoids calling Secrets Manager for every request.
 */
const MIN_CACHE_MS = 5000

/** A destination's credentials are unavailable. The message never contains any part of them. */
export class SecretError extends Error {
  constructor(
    readonly code: SecretErrorCode,
    message: string,
  ) {
    super(message)
  }
}

/** Reports a setting that has no effect. The message must not contain secret values. */
export type Warn = (problem: string) => void

export interface SecretReader<Value> {
  /**
   * Returns the credentials, or undefined if the destination has none. Concurrent calls share one read.
   *
   * @throws SecretError
   */
  read(): Promise<Value | undefined>
  /**
   * Expires the cache early. Call this when the destination rejects the credentials because they may have been rotated.
   */
  refresh(): void
}

interface SecretReaderOptions extends Pick<ConnectOptions, 'onStaleSecret' | 'onIgnoredSetting'> {
  readonly clock?: Pick<Clock, 'nowMs'>
}

/**
 * Reads and caches a destination's credentials from Secrets Manager or the environment. If a later read fails, the
 * reader calls `onStaleSecret` and keeps using the cached value so that a Secrets Manager outage doesn't stop delivery.
 * However, if the destination has rejected the cached value, the read error is thrown once instead.
 *
 * @param parse - parses the secret string or throws a SecretError
 */
export function createSecretReader<Value>(
  source: CredentialSource,
  parse: (text: string, warn: Warn) => Value,
  { onStaleSecret, onIgnoredSetting = () => undefined, clock = systemClock }: SecretReaderOptions = {},
): SecretReader<Value> {
  let cached: { readonly value: Value | undefined; readAtMs: number; isRefused: boolean } | undefined
  let pendingLoad: Promise<Value | undefined> | undefined

  async function load(): Promise<Value | undefined> {
    try {
      const text = await readText(source)
      cached = {
        value: text === undefined ? undefined : parse(text, onIgnoredSetting),
        readAtMs: clock.nowMs(),
        isRefused: false,
      }
    } catch (error) {
      if (cached === undefined) {
        throw error
      }

      const { value, isRefused } = cached
      cached = { value, readAtMs: clock.nowMs(), isRefused: false }
      if (isRefused) {
        throw error
      }

      // Only report the message of a `SecretError`. Other errors might quote the secret.
      onStaleSecret?.(error instanceof SecretError ? error.message : 'the secret cannot be parsed')
    } finally {
      pendingLoad = undefined
    }

    return cached.value
  }

  return {
    read() {
      const maxAgeMs = cached?.isRefused === true ? MIN_CACHE_MS : CACHE_MS
      if (cached !== undefined && clock.nowMs() - cached.readAtMs < maxAgeMs) {
        return Promise.resolve(cached.value)
      }
      return (pendingLoad ??= load())
    },
    refresh() {
      if (cached !== undefined) {
        cached.isRefused = true
      }
    },
  }
}

/**
 * @throws ConfigurationError if credentials from the environment are missing or malformed, which only a restart can
 * fix.
 */
export async function checkSecretEnv({ secretEnv }: CredentialSource, reader: SecretReader<unknown>): Promise<void> {
  if (secretEnv === undefined) {
    return
  }

  await reader.read().catch((error: unknown) => {
    throw new ConfigurationError(
      secretEnv,
      `cannot use the credentials in ${secretEnv}: ${describeFailure(error).reason}`,
    )
  })
}

/** Converts a secret error to a `busy` fault. Nothing was sent, so the failure must not use up any event's attempts. */
export function toSecretFault({ code, message }: SecretError): DestinationFault {
  return { kind: 'destination-fault', fault: 'busy', code, reason: message }
}

async function readText({ secretArn, secretEnv }: CredentialSource): Promise<string | undefined> {
  if (secretEnv !== undefined) {
    const text = process.env[secretEnv] ?? ''
    if (text === '') {
      throw new SecretError('SecretNotSet', `the environment variable ${secretEnv} is not set`)
    }
    return text
  }

  if (secretArn === undefined) {
    return undefined
  }

  try {
    const { readSecret } = await import('../../secrets/client.js')
    return await readSecret(secretArn)
  } catch (error) {
    const { code, reason } = describeFailure(error)
    throw new SecretError('SecretUnreadable', `cannot read the secret ${secretArn} (${code}: ${reason})`)
  }
}
