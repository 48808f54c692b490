// Writes docs/reference/logs-and-metrics.md and the generated tables of other reference pages from what the code
// defines: `npm run generate`
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { renderLogsAndMetrics } from './logs-and-metrics.js'
import { buildPropsTable } from './props-table.js'
import { buildConfigurationTables } from './stack-table.js'

/** Returns the page with a current table between each pair of markers. Its other text is written by hand. */
function renderPageWithTables(file: string, tables: Readonly<Record<string, readonly string[]>>): string {
  let page = readFileSync(new URL(`../${file}`, import.meta.url), 'utf8')
  for (const [name, rows] of Object.entries(tables)) {
    const [start, end] = [`<!-- table: ${name} -->`, '<!-- end -->']
    if (!page.includes(start)) {
      throw new Error(`${file} needs a section with ${start} and ${end}`)
    }
    page = page.replace(new RegExp(`${start}[^]*?${end}`), () => [start, '', ...rows, '', end].join('\n'))
  }
  return page
}

/** Returns the text of each generated page by its path. */
export const generatedPages = (): Readonly<Record<string, string>> => ({
  'docs/reference/configuration.md': renderPageWithTables(
    'docs/reference/configuration.md',
    buildConfigurationTables(),
  ),
  'docs/reference/constructs.md': renderPageWithTables('docs/reference/constructs.md', { props: buildPropsTable() }),
  'docs/reference/logs-and-metrics.md': renderLogsAndMetrics(),
})

if (import.meta.main) {
  for (const [name, text] of Object.entries(generatedPages())) {
    const file = fileURLToPath(new URL(`../${name}`, import.meta.url))
    const hasChanged = !existsSync(file) || readFileSync(file, 'utf8') !== text
    if (hasChanged) {
      writeFileSync(file, text)
    }
    console.log(`${name} ${hasChanged ? 'written' : 'is up to date'}`)
  }
}
