// Writes the generated files of deploy/terraform: `npm run generate`. With --check it only reports
// stale ones.
import { writeGeneratedFile } from '../generated-file.js'
import { buildAlarmBlocks } from './alarms.js'
import { buildDefinitionsBlock } from './definitions.js'
import { buildVariableBlocks } from './variables.js'

const COMMAND = 'npm run generate'

const files = [
  { name: 'generated-variables.tf', source: 'src/config', blocks: buildVariableBlocks() },
  {
    name: 'generated-definitions.tf',
    source: 'src/config, src/destinations and lib/construct',
    blocks: [buildDefinitionsBlock()],
  },
  { name: 'generated-alarms.tf', source: 'lib/monitoring', blocks: buildAlarmBlocks() },
]

for (const { name, source, blocks } of files) {
  const text = `${[`# Generated from ${source} by \`${COMMAND}\`. Do not edit.`, ...blocks].join('\n\n')}\n`
  if (/MARKER|\$\{Token\[/.test(text)) {
    throw new Error(`${name} would contain an input that has no expression in the module`)
  }
  writeGeneratedFile(`deploy/terraform/${name}`, text)
}
