// Checks the CLI commands that the pages show against the CLI's own definitions.
import { createProgram } from '../../src/cli/main.js'
import { fakeTerminal } from '../../test/support/commands/fake-terminal.js'
import { listDocuments, find, read, type Problem, type Rule } from './repository.js'

const { commands } = createProgram({ terminal: fakeTerminal(), finish: () => undefined, willChange: () => undefined })

/** Tests can't run every command in the manual because some need an AWS account or a broker. */
function* documentedCommandsExist(): Iterable<Problem> {
  // The arguments continue after a backslash, and end at a comment, a pipe or the `--` before another program.
  const invocation =
    /(?<=^ *(?:\$ )?(?:outbox|npx --no-install aurora-outbox-relay) )[a-z](?:\\\n|(?! -- )[^\n#|;&])*/gm

  for (const file of listDocuments().filter((name) => name !== 'CHANGELOG.md')) {
    for (const { text, line } of find(read(file), invocation)) {
      const [name, ...words] = text.replaceAll(/"[^"]*"|'[^']*'/g, '').split(/[\s=]+/)
      const command = commands.find((candidate) => candidate.name() === name)
      if (command === undefined) {
        yield { file, line, message: `the CLI has no command "${name}"` }
        continue
      }

      const flags = ['--help', ...command.options.map(({ long }) => long)]
      for (const flag of words.filter((word) => word.startsWith('--') && !flags.includes(word))) {
        yield { file, line, message: `outbox ${name} has no flag ${flag}` }
      }
    }
  }
}

export const commandRules: readonly Rule[] = [documentedCommandsExist]
