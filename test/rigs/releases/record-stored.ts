// Adds this build's new migrations, stored texts and stateful resources to test/upgrade/stored.json. It never changes
// an existing entry. Run it from the repository's root when you create a release:
//   npm run build && npx tsx test/rigs/releases/record-stored.ts
import { writeFileSync } from 'node:fs'
import { readReleasedFacts, sections, STORED_FILE } from '../../upgrade/support/frozen-facts.js'

const stored = readReleasedFacts()

for (const { name, readCurrent } of sections) {
  const facts = Object.entries({ ...(await readCurrent()), ...stored[name] })
  console.log(`${name}: added ${facts.length - Object.keys(stored[name]).length}`)
  stored[name] = Object.fromEntries(facts.sort(([a], [b]) => (a < b ? -1 : 1)))
}

writeFileSync(STORED_FILE, `${JSON.stringify(stored, undefined, 2)}\n`)
