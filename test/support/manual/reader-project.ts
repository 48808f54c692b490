// Runs a guide's files in a project like the reader's.
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { blocksBelow } from '../commands/manual-steps.js'

type Files = Readonly<Record<string, string>>

/** Returns the manual's migration for the writer role, along with the service's access to its own table. */
export function readServiceGrants(): string {
  const [writerGrants = ''] = blocksBelow('docs/guide/existing-app.md', '## Create roles in your migrations', 'sql')
  return `${writerGrants}GRANT SELECT, INSERT ON orders TO shop_orders;\n`
}

/** Creates a project in `parent` that has this package installed, and returns its path. */
export function createProject(parent: string, files: Files): string {
  const project = mkdtempSync(path.join(parent, 'project-'))
  for (const name of ['node_modules', 'src']) {
    mkdirSync(path.join(project, name))
  }

  symlinkSync(process.cwd(), path.join(project, 'node_modules/aurora-outbox-relay'))
  for (const name of ['@aws-sdk', 'drizzle-orm', 'pg']) {
    symlinkSync(path.resolve('node_modules', name), path.join(project, 'node_modules', name))
  }

  for (const [name, text] of Object.entries(files)) {
    writeFileSync(path.join(project, name), text)
  }
  return project
}

/** Runs `node --test` in a new ES module project, and returns the TAP report. */
export async function runProjectTests(parent: string, files: Files): Promise<string> {
  const cwd = createProject(parent, { 'package.json': '{ "type": "module" }', ...files })

  // Return the report of a failed run too, so that the assertion shows which test failed.
  const execution = promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap'], { cwd })
  const { stdout } = await execution.catch((error: unknown) => error as { stdout: string })
  return stdout
}
