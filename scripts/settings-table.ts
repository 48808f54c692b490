// Writes docs/reference/logs-and-metrics.md and the tables of docs/reference/configuration.md from what the code reads.
// `npx tsx scripts/settings-table.ts`
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { logsAndMetrics } from './logs-and-metrics.js'
import { configurationTables } from './stack-table.js'

/** Returns the page with a current table between each pair of markers. Its other text is written by hand. */
function configurationPage(): string {
  let page = readFileSync(new URL('../docs/reference/configuration.md', import.meta.url), 'utf8')
  for (const [name, rows] of Object.entries(configurationTables())) {
    const [start, end] = [`<!-- table: ${name} -->`, '<!-- end -->']
    if (!page.includes(start)) throw new Error(`docs/reference/configuration.md needs a section with ${start} and ${end}`)
    page = page.replace(new RegExp(`${start}[^]*?${end}`), () => [start, '', ...rows, '', end].join('\n'))
  }
  return page
}

/** Returns the text of each generated page by its path. */
export const generatedPages = (): Readonly<Record<string, string>> => ({
  'docs/reference/configuration.md': configurationPage(),
  'docs/reference/logs-and-metrics.md': logsAndMetrics(),
})

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const [name, text] of Object.entries(generatedPages())) {
    const file = fileURLToPath(new URL(`../${name}`, import.meta.url))
    const changed = !existsSync(file) || readFileSync(file, 'utf8') !== text
    if (changed) writeFileSync(file, text)
    console.log(`${name} ${changed ? 'written' : 'is up to date'}`)
  }
}
