import { CommanderError } from 'commander'
import { ConfigurationError, SchemaError } from '../../core/model/errors.js'
import { errorLine, isMissingSchema } from '../../operations/format/error-line.js'
import { InterruptedError } from './interruption.js'
import { exitCode, type ExitCode } from './exit-code.js'

/** Describes an error with one line for the user and an exit code for scripts. */
export interface Failure {
  readonly line: string
  readonly code: ExitCode
}

/** Turns an error into one line without a stack trace, and the exit code that goes with it. */
export function describeFailure(error: unknown): Failure {
  const line = errorLine(error)
  if (error instanceof CommanderError || error instanceof ConfigurationError) {
    return { line, code: exitCode.usage }
  }
  if (error instanceof InterruptedError) {
    return { line, code: exitCode.interrupted }
  }
  if (error instanceof SchemaError || isMissingSchema(error)) {
    return { line, code: exitCode.schema }
  }
  return { line, code: exitCode.failed }
}

/** Masks passwords from URL arguments because errors echo misspelled or misplaced arguments. */
export function maskUrlPasswords(line: string, args: readonly string[]): string {
  return args.reduce((masked, argument) => {
    const [, inAuthority] = /:\/\/[^:/]*(:.+@)/s.exec(argument) ?? []
    const [, inQuery] = /:\/\/.*?[?&](password=.+)/is.exec(argument) ?? []
    // `errorLine` normalized the whitespace in the line, so normalize the password the same way before matching.
    const rest = inQuery === undefined ? masked : masked.replaceAll(errorLine(inQuery), 'password=***')
    return inAuthority === undefined ? rest : rest.replaceAll(errorLine(inAuthority), ':***@')
  }, line)
}
