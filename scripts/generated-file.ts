import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

/** Writes a file whose path is relative to the repository. With --check, only reports whether the file is stale. */
export function writeGeneratedFile(name: string, text: string): void {
  const file = path.join(fileURLToPath(new URL('..', import.meta.url)), name)
  // Don't rewrite a current file, because a check in another CI stage could read it while it's empty.
  if (existsSync(file) && readFileSync(file, 'utf8') === text) {
    return
  }

  if (process.argv.includes('--check')) {
    console.error(`${name} is stale. Run npm run generate`)
    process.exitCode = 1
  } else {
    writeFileSync(file, text)
  }
}
