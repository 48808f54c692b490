// Starts the rig in one of these folders: `npm run rig -- <name> [options]`.
import { readdirSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const ENTRY_FILE = '/run.ts'

const names = readdirSync(new URL('.', import.meta.url), { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith(ENTRY_FILE))
  .map((file) => file.slice(0, -ENTRY_FILE.length))
  .sort()

const [name = ''] = process.argv.slice(2)
if (!names.includes(name)) {
  console.error(`The rig is "${name}". It must be one of: ${names.join(', ')}.`)
  process.exit(2)
}

// The rig reads its options as if Node.js had started it directly.
const entry = new URL(name + ENTRY_FILE, import.meta.url)
process.argv.splice(1, 2, fileURLToPath(entry))
await import(entry.href)
