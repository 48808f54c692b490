/** Defines the exit codes of the process. */
export const exitCode = {
  ok: 0,
  /** A request failed or timed out, the command didn't finish its work, or a check found a problem. */
  failed: 1,
  /** A flag, an argument, a setting or a file is missing or wrong. */
  usage: 2,
  /** No event matched the id or the filter. */
  nothing: 3,
  /** The outbox schema is missing, modified or incompatible. */
  schema: 4,
  /** The process received Ctrl-C or SIGTERM. Shells report this as 128 + SIGINT. */
  interrupted: 130,
} as const

export type ExitCode = (typeof exitCode)[keyof typeof exitCode]

/** Explains the exit codes in `--help` and in `docs/reference/cli.md`. */
export const exitCodeLines: readonly string[] = [
  '0    done',
  '1    failed: a database or AWS request failed or timed out, the output could not be written, migrate left an index unbuilt, run --once left events undelivered, erase or an action did not finish, the demo lost or reordered events, or doctor or verify found a problem',
  '2    usage or configuration: a flag, an argument, a setting or a file is missing or wrong',
  '3    nothing found: show found no event with this id, or an action did not change any events',
  '4    schema: the outbox schema is missing, modified or incompatible',
  '130  interrupted (Ctrl-C); run (without --once), console, metrics and local exit with 0, but local with a command returns the exit code of that command',
]
