import { OutboxError } from '../../core/model/errors.js'
import type { Identity } from './identity.js'

/** The directories of a server, and the user that it runs as. */
export interface Site {
  readonly dataDirectory: string
  /** Whether `stop()` removes the data. If so, the data need not survive a crash of the machine. */
  readonly isTemporary: boolean
  /** The temporary directory, whose name says which process owns the server. */
  readonly temporary: string
  readonly identity: Identity | undefined
}

/** What `startServer` must know of a database server. */
export interface ServerProgram {
  /** The name that messages show. */
  readonly name: string
  /** The file in the data directory whose first line is the process id of the running server. */
  readonly pidFile: string
  /** A file that every data directory contains. */
  readonly mark: string
  /** The signals that stop the server. The first lets it write its files, and the second follows if that takes too long. */
  readonly signals: readonly [NodeJS.Signals, NodeJS.Signals]
  /** Finds the commands to run. */
  prepare(site: Site): Promise<ServerCommands>
  /** Returns the data directory of the server on this port. It rejects while no server answers. */
  dataDirectoryAt(port: number): Promise<string>
}

/** Each command is a program with its arguments. */
export interface ServerCommands {
  /** Fills an empty data directory. */
  readonly initialize: readonly string[]
  /** Returns the command that runs the server, which names the temporary directory. */
  serve(port: number): readonly string[]
}

/** The environment omits the caller's variables, which could redirect a server. */
export const ENVIRONMENT = { PATH: process.env['PATH'] ?? '/usr/bin:/bin', TZ: 'UTC', LC_ALL: 'C' }

export function failed(message: string, cause?: unknown): OutboxError {
  return new OutboxError('DatabaseFailed', message, { cause })
}

/** The line of a log that tells what is wrong, without its time. */
export function lastLine(text: string | undefined): string {
  const lines = (text ?? '').trim().split('\n')
  const telling = lines.findLast((line) => /error|fatal|could not/i.test(line) && !/abort/i.test(line))
  return (telling ?? lines.at(-1) ?? '').replace(/^[-\d:.TZ ]+(UTC )?(\[?\d+\]? )?/, '')
}
