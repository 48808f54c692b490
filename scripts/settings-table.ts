// Writes docs/reference/configuration.md and docs/reference/logs-and-metrics.md from what the code reads.
// `npx tsx scripts/settings-table.ts`
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { MAX_DEPTH, MAX_VALUES } from '../src/config/file/document.js'
import { MAX_FILE_MEBIBYTES } from '../src/config/file/text.js'
import { relaySettings } from '../src/config/settings.js'
import { tuningNames } from '../src/config/relay-tuning.js'
import { rangeOf } from './config-schema.js'
import { logsAndMetrics } from './logs-and-metrics.js'
import { destinationTables, stackTable } from './stack-table.js'

/** What docs/reference/configuration.md should say. */
function settingsTable(): string {
  return [
    '# Configuration',
    '',
    'Written by `npx tsx scripts/settings-table.ts`.',
    '',
    'One JSON file describes an installation. `cdk deploy`, `outbox run`, `outbox local` and `outbox migrate` read it. The folder',
    '[examples/config](../../examples/config) has some to begin with.',
    '',
    '## The file',
    '',
    '- It may have `//` and `/* */` comments and trailing commas, and be saved as UTF-8 or UTF-16, with or without a byte order mark.',
    '- Add `"$schema": "./node_modules/aurora-outbox-relay/config.schema.json"` to have your editor complete and check it.',
    '- You get a warning for a repeated key, for a route pattern that is repeated or begins or ends with whitespace, and for a `source`',
    '  that is not a URI reference.',
    `- The limits are ${MAX_FILE_MEBIBYTES} MiB, ${MAX_VALUES.toLocaleString('en')} values and ${MAX_DEPTH} levels of nesting. A stack takes`,
    '  [100 destinations and 1,000 routes](aws-resources.md#many-destinations-and-routes).',
    '',
    '## Properties',
    '',
    'A dot leads into an object: `alarms.email` is `{"alarms": {"email": "..."}}`. Some [props of the construct](construct.md#props) have other names.',
    '',
    ...stackTable(),
    '',
    '## Destinations',
    '',
    ...destinationTables(),
    '',
    "A `requestTimeoutMs` above the relay's lengthens leases and the relay function's timeout as needed, and may call for a higher",
    '`reservedConcurrency`. A `debezium` destination takes no `maxPerSecond`, because most of its events bypass the relay.',
    '',
    '## The relay',
    '',
    'These are the properties of `relay`. The defaults suit most workloads.',
    '',
    '| property | default | range | unit | meaning |',
    '| --- | --- | --- | --- | --- |',
    ...tuningNames.map((name) => {
      const setting = relaySettings[name]
      const { min, max } = rangeOf(setting)
      return `| \`${name}\` | ${setting.default} | ${min} to ${max} | ${setting.unit} | ${setting.doc} |`
    }),
    '',
  ].join('\n')
}

/** Returns the text of each generated page by its path. */
export const generatedPages = (): Readonly<Record<string, string>> => ({
  'docs/reference/configuration.md': settingsTable(),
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
