// Reads the sections of the manual and finds their commands.
import { readdirSync, readFileSync } from 'node:fs'
import { parseCodeBlocks, withoutBlocks } from '../manual/code-blocks.js'

export interface Command {
  /** The command on one line, or the whole text of an SQL block. */
  readonly code: string
  readonly language: 'sh' | 'sql' | 'console'
  /** The command's offsets in its section. */
  readonly start: number
  readonly end: number
}

const PROGRAM = /npx --no-install aurora-outbox-relay/g
const ACTION =
  /\boutbox (retry|send|redrive|reroute|release|discard|reopen|acknowledge|replay|pause|resume|erase|adopt)\b/
const OTHER_CHANGE =
  /\boutbox (refused (send|discard)|doctor --repair)|\baws sqs (purge-queue|delete-message|start-message-move)/

/** Returns the text of every section of the users' pages, by names such as `operate/runbook.md#Failed events`. */
export function readSections(): ReadonlyMap<string, string> {
  const files = readdirSync('docs', { recursive: true, encoding: 'utf8' })
  const pages = files.filter((file) => /^(start|guide|operate|reference)\/.*\.md$/.test(file))
  return new Map(pages.flatMap(readPageSections))
}

function readPageSections(page: string) {
  const text = readFileSync(`docs/${page}`, 'utf8')
  const headings = [...withoutBlocks(text).matchAll(/^#+ (.*)$/gm)]
  return headings.map(({ 0: line, 1: heading, index }, headingIndex) => {
    return [`${page}#${heading}`, text.slice(index + line.length, headings[headingIndex + 1]?.index)] as const
  })
}

/** Returns the commands of a section in its order. Outside a block, a command needs `--all`, or a flag with a value. */
export function parseSectionCommands(section: string): readonly Command[] {
  const inBlocks = parseCodeBlocks(section).flatMap(({ language, code: body, start, end }) => {
    if (language === 'sql') {
      return [{ code: body, language, start, end } as const]
    }
    if (language !== 'sh' && language !== 'console') {
      return []
    }
    const lines = language === 'sh' ? /^ *[^#\s](?:.*(?:\\|\||&&)\n)*.*/gm : /(?<=^\$ ).*/gm
    return [...body.matchAll(lines)].map((line) => toCommand(line, language, start))
  })
  const inText = [...withoutBlocks(section).matchAll(/(?<=`)(?:outbox|xargs) [^`]*--(?:all|[\w-]+ [^`-])[^`]*(?=`)/g)]
  return [...inBlocks, ...inText.map((match) => toCommand(match, 'sh', 0))].sort((a, b) => a.start - b.start)
}

function toCommand({ 0: text, index }: RegExpExecArray, language: Command['language'], offset: number): Command {
  const code = text.replaceAll(PROGRAM, 'outbox').replaceAll(/\\?\n */g, ' ')
  return { code: code.trim(), language, start: offset + index, end: offset + index + text.length }
}

/** Returns the offsets of each numbered step. Blocks and indented lines belong to the step above them. */
export function numberedSteps(section: string) {
  return [...withoutBlocks(section).matchAll(/^\d+\. .*(?:\n+ .*)*/gm)].map(({ 0: text, index }) => {
    return { title: text.split('\n')[0]!, start: index, end: index + text.length }
  })
}

/** Whether a command changes events or their delivery. */
export const changesEvents = ({ code }: Command): boolean => ACTION.test(code) || OTHER_CHANGE.test(code)

/** Returns the shell blocks of a section. */
export const shellBlocks = (section: string): readonly string[] =>
  parseCodeBlocks(section)
    .filter(({ language }) => language === 'sh')
    .map(({ text }) => text)
