import { isIP } from 'node:net'
import { Command } from 'commander'
import { relayVersion } from '../../core/model/version.js'
import { parseDatabaseUrl } from '../../db/direct/url.js'
import { usingDatabase } from '../../db/using-database.js'
import { withEmptySearchPath } from '../../db/shared/empty-search-path.js'
import { maskIdentifiers } from '../../operations/format/mask-identifiers.js'
import type { StepResult } from '../../operations/verify/verify-database.js'
import { systemClock } from '../../platform/system-clock.js'
import { addConnectionOptions, readConnection, type Connection, type ConnectionOptions } from '../options/connection.js'
import { exitCode } from '../output/exit-code.js'
import { withProgress } from '../output/progress.js'
import { writeJson } from '../output/terminal.js'
import { fieldLines, proseTableLines, type Column } from '../output/text.js'
import { formatExamples, jsonFlag, type CommandContext } from './command.js'
import { requireListener } from './listener.js'

interface VerifyOptions extends ConnectionOptions {
  readonly json?: true
}

const columns: readonly Column<StepResult>[] = [
  { title: 'CHECK', value: ({ name }) => name },
  { title: 'RESULT', value: ({ status }) => status },
  {
    title: 'TIME',
    align: 'right',
    value: ({ status, durationMs }) => (status === 'skipped' ? '-' : `${durationMs} ms`),
  },
  { title: 'DETAIL', value: ({ text }) => text },
]

/** Creates `outbox verify`. */
export function createVerifyCommand({ terminal, finish }: CommandContext): Command {
  const command = new Command('verify')
    .description('Check that the outbox works on your database, using a temporary schema that is removed afterward.')
    .option(...jsonFlag)
  addConnectionOptions(command, 300)
  // --schema has no effect here, but accept it because scripts may pass the same connection flags to every command.
  command.options.find(({ long }) => long === '--schema')?.hideHelp()

  return command
    .addHelpText(
      'after',
      formatExamples([
        ['outbox verify', 'connect as the migration user; exit code 1 if a check fails'],
        ['outbox verify --json', 'print the report as JSON'],
      ]),
    )
    .action(async (options: VerifyOptions) => {
      const connection = readConnection(options, terminal)
      const stop = terminal.stopSignal({ endsByItself: true })
      const { verifyDatabase } = await import('../../operations/verify/verify-database.js')

      const timeoutMs = connection.timeoutSeconds * 1000
      const probe = (): Promise<void> => requireListener(connection.databaseOptions, process.env)
      const verification = await withProgress(terminal, 'verifying', () =>
        usingDatabase(connection.databaseOptions, (database) =>
          verifyDatabase(withEmptySearchPath(database, connection.databaseOptions), {
            clock: systemClock,
            timeoutMs,
            stop,
            probe,
          }),
        ),
      )

      const { ok, schema } = verification
      const checks = verification.checks.map((check) =>
        check.status === 'failed' ? { ...check, text: maskAddresses(check.text, connection) } : check,
      )
      const summary = {
        version: relayVersion,
        node: process.versions.node,
        connection: connection.databaseOptions.kind,
        schema,
      }

      const table = proseTableLines(columns, checks, terminal.outWidth)
      if (options.json === true) {
        writeJson(terminal, { ok, ...summary, checks })
      } else {
        terminal.out([...fieldLines(Object.entries(summary)), '', ...table, ''].join('\n'))
      }

      if (checks.at(-1)?.status === 'failed') {
        terminal.err(
          `outbox: schema "${schema}" or its roles may still exist. To remove them, see docs/operate/remove.md\n`,
        )
      }
      if (!ok) {
        finish(stop.aborted ? exitCode.interrupted : exitCode.failed)
      }
    })
}

/** Masks account and server identifiers so that the output can be pasted into a public bug report. */
export function maskAddresses(
  text: string,
  { databaseOptions, address }: Pick<Connection, 'databaseOptions' | 'address'>,
): string {
  if (databaseOptions.kind !== 'direct') {
    return maskIdentifiers(text)
  }

  // Mask the host first because it wouldn't match after a part of it has been masked.
  const { host } = parseDatabaseUrl(databaseOptions.url)
  const withoutUrl = text.replaceAll(address, '<URL>')
  // Don't mask a hostname without a dot, such as "db". It reveals nothing and may be part of another word. An IP
  // address may be part of another address, so leave it to `maskIdentifiers`.
  const isDomainName = host.includes('.') && isIP(host) === 0
  return maskIdentifiers(isDomainName ? withoutUrl.replaceAll(host, '<host>') : withoutUrl)
}
