import { printableJson } from '../../operations/format/escape.js'

/** Abstracts process input and output so that tests can replace them. */
export interface Terminal {
  readonly environment: Readonly<Record<string, string | undefined>>
  /** Writes to stdout. Use it only for results because scripts parse this output. */
  readonly out: (text: string) => void
  /** Writes errors, progress and logs to stderr. */
  readonly err: (text: string) => void
  /** Whether stderr is a terminal. Progress is shown only if it is. */
  readonly watched: boolean
  /** Whether stdout is a terminal rather than a file or pipe. */
  readonly stdoutIsTerminal?: boolean
  /**
   * Returns a signal that aborts on Ctrl-C or SIGTERM, which no longer terminate the process. By default, it also aborts when the
   * parent process exits. Each option disables that:
   *
   * - `detached`: the command outlives both its parent and its terminal.
   * - `service`: the command still stops with its terminal, and the process exits as soon as the command returns.
   * - `endsByItself`: the command finishes on its own, so it can't be left running by accident.
   */
  readonly stopSignal: (options?: {
    readonly detached?: boolean
    readonly service?: boolean
    readonly endsByItself?: boolean
  }) => AbortSignal
}

/** Writes one JSON object as one line. */
export function writeJson(terminal: Terminal, value: unknown): void {
  terminal.out(`${printableJson(JSON.stringify(value))}\n`)
}
