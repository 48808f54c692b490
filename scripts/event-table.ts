// The table of an event's fields in docs/reference/writing.md, from the TSDoc of `NewEvent`.
// settings-table.ts puts it into the page.
import { readFileSync } from 'node:fs'

const SOURCE = 'src/client/writer/new-event.ts'

/** Reads the source as text, because loading the compiler would slow down the linter of documents. */
export function eventTable(): readonly string[] {
  const source = readFileSync(new URL(`../${SOURCE}`, import.meta.url), 'utf8')
  const fields = [...source.matchAll(/^ {2}\/\*\*([^]*?)\*\/\n {2}readonly (\w+)(\??): (.+?)(?: \| undefined)?$/gm)]
  if (fields.length !== source.match(/^ {2}readonly /gm)?.length)
    throw new Error(`Each field in ${SOURCE} needs TSDoc, and a type on one line`)

  const rows = fields.map(([, doc = '', name = '', optional = '', type = '']) => {
    const meaning = doc.replaceAll(/\n +\*?/g, '').trim()
    return `| \`${name}\`${optional === '' ? ' (required)' : ''} | \`${type.replaceAll('|', '\\|')}\` | ${meaning} |`
  })
  return ['| field | type | meaning |', '| --- | --- | --- |', ...rows]
}
