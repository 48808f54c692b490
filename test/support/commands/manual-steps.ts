import { readFileSync } from 'node:fs'
import { findCodeBlocks } from '../manual/code-blocks.js'

/** Returns the code blocks in the specified language from a section of the manual. */
export function blocksBelow(document: string, heading: string, language: string): readonly string[] {
  const [section = ''] = (`\n${readFileSync(document, 'utf8')}`.split(`\n${heading}\n`)[1] ?? '').split(/^##+ /m)
  const blocks = findCodeBlocks(section, language)
  if (blocks.length === 0) {
    throw new Error(`${document} has no ${language} block below "${heading}"`)
  }
  return blocks
}

/** Replaces each placeholder, such as `<event id>`, as a reader would. */
export function fillInPlaceholders(code: string, values: Readonly<Record<string, string | undefined>>): string {
  return code.replaceAll(/<([\w' -]+)>/g, (placeholder, name: string) => {
    const value = values[name]
    if (value === undefined) {
      throw new Error(`the test has no value for ${placeholder}`)
    }
    return value
  })
}

/** Returns the commands below a heading, one per line. */
export function commandsBelow(document: string, heading: string): readonly string[] {
  return blocksBelow(document, heading, 'sh').flatMap((block) => block.trim().split('\n'))
}

/** Splits a command into its words, which may be in double quotes. */
export function splitCommandWords(command: string): readonly string[] {
  return [...command.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word)
}
