import { printableJson } from '../../operations/format/escape.js'

/** Abstracts the input and output of the process, so that tests can replace them. */
export interface Terminal {
  readonly environment: Readonly<Record<string, string | undefined>>
  /** Writes results to stdout. Nothing else goes there, because scripts parse it. */
  readonly out: (text: string) => void
  /** Writes errors, progress and logs to stderr. */
  readonly err: (text: string) => void
  /** Whether stderr is a terminal. Progress is shown only if it is. */
  readonly watched: boolean
  /** Whether stdout is a terminal, and not a file or a pipe. */
  readonly stdoutIsTerminal?: boolean
  /**
   * Returns a signal that Ctrl-C and SIGTERM abort, instead of ending the process. Unless `detached` is set, the exit of the
   * parent process aborts it too. A `service` outlives its parent but not its terminal, and exits as soon as its command returns.
   * A command that `endsByItself` outlives its parent too, because it cannot be left running by accident.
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
