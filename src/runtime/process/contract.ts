/** One log line. Its other fields depend on `logId`, and never contain a payload or a secret. */
export interface RelayLogEntry {
  /** The severity. */
  readonly level: 'INFO' | 'WARN' | 'ERROR'
  /** A sentence for people. */
  readonly message: string
  /** Identifies the kind of line. Unlike `message`, it never changes between releases. */
  readonly logId: string
  /** The time in ISO 8601, in UTC. */
  readonly timestamp: string
  /** The name of the installation. */
  readonly service: string
  readonly [field: string]: string | number | boolean | null
}

/** These options say how a relay runs, whichever outbox it serves. */
export interface ProcessOptions {
  /** Stops the relay. It completes the requests in flight, and releases its other events. */
  readonly signal?: AbortSignal | undefined
  /** If true, the relay delivers what is due, cleans up and returns. By default it runs until `signal` aborts. */
  readonly once?: boolean | undefined
  /** The port of `/healthz`, `/readyz` and `/metrics`, from 0 (any free port) to 65,535. By default no port is opened. */
  readonly port?: number | undefined
  /** The address to bind. The default is `127.0.0.1`. */
  readonly host?: string | undefined
  /** How long a stopping relay waits for its work in flight, from 1 to 3,600 seconds. The default is 25. */
  readonly graceSeconds?: number | undefined
  /** Receives each log line. By default lines are written to standard output as JSON. */
  readonly log?: ((entry: RelayLogEntry) => void) | undefined
}

/** The options of `runRelay`. Only `config` is required. */
export interface RunRelayOptions extends ProcessOptions {
  /** The path of the configuration file, or its contents. */
  readonly config: string | object
  /** A `postgres://` or `mysql://` URL. By default the relay uses the Data API of the configuration's `cluster`. */
  readonly databaseUrl?: string | undefined
  /** The secret with the database user's name and password. It replaces those of the URL, or `cluster.secretArn`. */
  readonly secretArn?: string | undefined
}

/** An event counts once for each of its destinations. */
export interface RunRelayResult {
  /** Counts the events that were delivered during this run. */
  readonly delivered: number
  /** Counts the events that failed during this run, and need an operator. */
  readonly failed: number
  /**
   * Counts the events that waited for a retry, a route or a destination that is down or paused, at the last measurement.
   * With `once`, it also counts the due events of a destination at which one was left that was due from the start.
   */
  readonly waiting: number
  /**
   * With `once`, this has a sentence for each other reason why events are not delivered, such as a configuration of which no
   * destination has been migrated. It is present only if there is one.
   */
  readonly obstacles?: readonly string[]
}
