import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { exitCodeLines } from '../../../src/cli/output/exit-code.js'
import { filterFlags } from '../../../src/cli/options/filter.js'
import { createProgram } from '../../../src/cli/main.js'
import { fakeTerminal } from '../../support/fake-terminal.js'

describe('docs/reference/cli.md', () => {
  const document = readFileSync(new URL('../../../docs/reference/cli.md', import.meta.url), 'utf8')
  const { commands } = createProgram({ terminal: fakeTerminal(), finish: () => undefined })

  it('says of every command what it does, in the words of --help', () => {
    const rows = commands.map((command) => `| \`outbox ${command.name()}\` | ${command.description()} |`)
    expect(document.match(/^\| `outbox \w+` \|.*$/gm)).toEqual(rows)
  })

  it('names only flags that exist, and all that choose events', () => {
    const there = new Set([
      '--help',
      '--no-install',
      ...commands.flatMap((command) => command.options.map((option) => option.long)),
    ])
    const named: readonly string[] = document.match(/--[a-z][a-z-]+/g) ?? []
    expect(named.filter((flag) => !there.has(flag))).toEqual([])
    expect(filterFlags.filter((flag) => !named.includes(`--${flag}`))).toEqual([])
  })

  it('explains every exit code in the words of --help', () => {
    for (const line of exitCodeLines) {
      const [code = '', ...words] = line.split(/\s+/)
      expect(document).toContain(`| ${code} | ${words.join(' ')} |`)
    }
  })
})
