/** The default shutdown timeout. It ends before ECS and Kubernetes kill the process, 30 seconds after SIGTERM. */
export const DEFAULT_GRACE_SECONDS = 25

/** A log entry. Additional fields depend on `logId` and never contain payloads or secrets. */
export interface RelayLogEntry {
  /** The severity. */
  readonly level: 'INFO' | 'WARN' | 'ERROR'
  /** A human-readable message. */
  readonly message: string
  /** The type of log entry. Unlike `message`, it's stable across releases. */
  readonly logId: string
  /** The UTC time in ISO 8601 format. */
  readonly timestamp: string
  /** The installation name. */
  readonly service: string
  readonly [field: string]: string | number | boolean | null
}

/**
 * Options that control how a relay process runs.
 *
 * @hidden
 */
export interface ProcessOptions {
  /**
   * A signal that stops the relay gracefully. The relay finishes in-flight requests and releases its remaining events.
   *
   * @default - none
   */
  readonly signal?: AbortSignal | undefined
  /**
   * Whether to deliver due events, run cleanup and then return. If `false`, the relay runs until `signal` aborts.
   *
   * @default false
   */
  readonly once?: boolean | undefined
  /**
   * The port for `/healthz`, `/readyz` and `/metrics`, from 0 to 65,535. Specify 0 to use any free port.
   *
   * @default - no port is opened
   */
  readonly port?: number | undefined
  /**
   * The address to listen on.
   *
   * @default '127.0.0.1'
   */
  readonly host?: string | undefined
  /**
   * How long to wait for in-flight work during shutdown, from 1 to 3,600 seconds.
   *
   * @default 25
   */
  readonly graceSeconds?: number | undefined
  /**
   * Called with each log entry.
   *
   * @default - entries are written to stdout as JSON
   */
  readonly log?: ((entry: RelayLogEntry) => void) | undefined
}

/** Options for `runRelay`. Only `config` is required. */
export interface RunRelayOptions extends ProcessOptions {
  /** The configuration, as a file path or an object. */
  readonly config: string | object
  /**
   * A `postgres://` or `mysql://` connection URL.
   *
   * @default - connects to the configured `cluster` through the Data API
   */
  readonly databaseUrl?: string | undefined
  /**
   * The ARN of the secret that contains the database username and password. Overrides any other database credentials.
   *
   * @default - the credentials in `databaseUrl`, or `cluster.secretArn`
   */
  readonly secretArn?: string | undefined
}

/** The result of `runRelay`. Events are counted once per destination. */
export interface RunRelayResult {
  /** The number of events delivered during this run. */
  readonly delivered: number
  /** The number of events that failed during this run and require operator action. */
  readonly failed: number
  /**
   * The number of events that were waiting for a retry, a route, or a down or paused destination at the last
   * measurement. With `once`, it also includes all due events for any destination that didn't finish its initial
   * backlog.
   */
  readonly waiting: number
  /**
   * Any other reasons why events aren't being delivered, for example that none of the configured destinations has been
   * migrated. Set only with `once`, and omitted if there are none.
   */
  readonly obstacles?: readonly string[]
}
