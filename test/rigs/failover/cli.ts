import { type Exit, runProgram } from '../../../scripts/support/program.js'
import { resolveBuiltFile } from '../../../src/local/lambda/package-root.js'

/** Runs the built CLI on a direct connection. */
export function runCli(databaseUrl: string, args: readonly string[]): Promise<Exit> {
  const command = [resolveBuiltFile('esm', 'bin', 'outbox.js'), ...args]
  const env = { OUTBOX_DATABASE_URL: databaseUrl, AWS_EC2_METADATA_DISABLED: 'true' }
  return runProgram(process.execPath, command, { env })
}
