import { printableJson } from '../../platform/escape.js'
import { wrapProse } from './wrap.js'

const MESSAGE_PREFIX = 'outbox: '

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
  /** The width of stdout in columns. Undefined or 0 if it isn't a terminal or doesn't report a width. */
  readonly outWidth?: number | undefined
  /** The width of stderr, which can be a terminal even if stdout is piped. */
  readonly errWidth?: number | undefined
  /**
   * Returns a signal that aborts on Ctrl-C or SIGTERM, which no longer terminate the process. By default, it also
   * aborts when the parent process exits. Each option disables that:
   *
   * - `detached`: the command outlives both its parent and its terminal.
   * - `service`: the command still stops with its terminal, and the process exits as soon as the command returns.
   * - `endsByItself`: the command finishes on its own, so it can't be left running by accident.
   * - `changesData`: like `endsByItself`, but the command also keeps working if its output is closed.
   */
  readonly stopSignal: (options?: {
    readonly detached?: boolean
    readonly service?: boolean
    readonly endsByItself?: boolean
    readonly changesData?: boolean
  }) => AbortSignal
  /** Prints a message if Ctrl-C or SIGTERM terminates the process. Does nothing if the command has a stop signal. */
  readonly warnIfKilled?: (text: string) => void
}

/** Returns a terminal that wraps the `outbox: ` messages on stderr. Logs and progress don't have this prefix. */
export function withWrappedMessages(terminal: Terminal): Terminal {
  const err = (text: string): void => {
    if (!text.startsWith(MESSAGE_PREFIX)) {
      terminal.err(text)
      return
    }

    const [message = '', ...details] = text.slice(MESSAGE_PREFIX.length).split('\n')
    const messageLines = wrapProse(message, terminal.errWidth, MESSAGE_PREFIX)
    const detailLines = details.flatMap((detail) => wrapProse(detail, terminal.errWidth))
    terminal.err([...messageLines, ...detailLines].join('\n'))
  }
  return { ...terminal, err }
}

/** Ends each line with a newline, wrapping it if it exceeds `width`. */
export function formatProse(lines: readonly string[], width: number | undefined): string {
  return `${lines.flatMap((line) => wrapProse(line, width)).join('\n')}\n`
}

/** Writes lines of prose to stdout, wrapped if it's a terminal. */
export function writeProse(terminal: Terminal, ...lines: readonly string[]): void {
  terminal.out(formatProse(lines, terminal.outWidth))
}

/** Writes one JSON object as one line. */
export function writeJson(terminal: Terminal, value: unknown): void {
  terminal.out(`${printableJson(JSON.stringify(value))}\n`)
}
