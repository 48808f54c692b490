import type { DebeziumStore, Publisher } from '../../core/ports/index.js'
import type { ClientSettings } from './client-defaults.js'
import type { Described, DestinationState } from './destination-check.js'

export interface ConnectOptions extends ClientSettings {
  /** The CloudEvents source of every message. */
  readonly source: string
  /** The outbox's own database, for a kind that publishes through it. */
  readonly store?: DebeziumStore | undefined
  /** Is told why the secret could not be read again, while the cached credentials stay in use. */
  readonly onStaleSecret?: ((reason: string) => void) | undefined
  /** Is told of a setting that has no effect, such as an unknown property of the secret. It may be told repeatedly. */
  readonly onIgnoredSetting?: ((problem: string) => void) | undefined
}

/** One destination with its client. It is reused across relay passes. */
export interface Connection {
  /**
   * Loads the optional packages that this destination needs, without using the network. A relay process calls it when it
   * starts, and exits if it throws a `ConfigurationError`. A Lambda never calls it.
   */
  preflight?(): Promise<void>
  /** Reads whether the destination exists and how large its messages may be. It is called before a relay pass. */
  readonly describe?: Described['describe']
  /** Set this if the service reports success for a missing destination, so that `describe` is called first and retried. */
  readonly losesEventsIfMissing?: boolean
  /** Returns the publisher for one relay pass. `state` is what `describe` has found. */
  publisher(state: DestinationState | undefined): Publisher
  /**
   * Closes the sockets when a relay pass ends, because they would not survive a frozen Lambda. The next request connects again.
   * It returns promptly even if the server hangs, and never throws.
   */
  close?(): Promise<void>
}

/**
 * The type of `connect`, which each kind's connect.ts exports. It does no I/O: sockets are opened and secrets are read when
 * publishing, where a failure affects only this destination.
 */
export type Connect<Settings> = (destination: Settings, options: ConnectOptions) => Connection
