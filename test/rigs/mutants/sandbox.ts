// Building the handlers and starting MySQL take longer than most killers. Sandboxes therefore only build when needed
// and share one MySQL server among their mutants.
import { cp, readFile, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { createConnection, type RowDataPacket } from 'mysql2/promise'
import type { CleanUp } from '../../../scripts/support/cleanup.js'
import { startMysql } from '../../../src/local/mysql/server.js'
import { mutated, resolveTestProject, getTestFolder, type Mutant } from './mutant.js'

const NOT_COPIED = new Set(['node_modules', 'dist', 'cdk.out', 'coverage', '.git'])

/** A copy of the working tree for applying mutants. */
interface Checkout {
  readonly directory: string
  /** Runs `work` while the copy has this mutant, and then restores the file. */
  withMutant<Value>(mutant: Mutant, work: () => Promise<Value>): Promise<Value>
}

async function copyCheckout(root: string, cleanUp: CleanUp): Promise<Checkout> {
  const directory = await cleanUp.directory()
  await cp(root, directory, { recursive: true, filter: (source) => !NOT_COPIED.has(path.relative(root, source)) })
  await symlink(path.join(root, 'node_modules'), path.join(directory, 'node_modules'))

  return {
    directory,
    withMutant: async (mutant, work) => {
      const file = path.join(directory, mutant.file)
      const original = await readFile(file, 'utf8')
      await writeFile(file, mutated(mutant, original))
      try {
        return await work()
      } finally {
        await writeFile(file, original)
      }
    },
  }
}

/** What the killers of a mutant need besides the sources. */
export interface Needs {
  readonly build: boolean
  readonly mysql: boolean
}

/** A copy of the repository and the resources that its killers need. */
export interface Sandbox {
  readonly checkout: Checkout
  readonly environment: Readonly<Record<string, string>>
  /** Kills leftover MySQL sessions because a waiting claim would block the next installation. */
  readonly endSessions: () => Promise<void>
}

/** Tests in other folders run without `dist`. If one of their killers needs it, the baseline fails and the run stops. */
const FOLDERS_WITH_BUILD: readonly string[] = ['e2e', 'infra']

const getNeeds = (mutant: Mutant): Needs => ({
  build: mutant.killers.some(({ file }) => FOLDERS_WITH_BUILD.includes(getTestFolder(file))),
  mysql: mutant.killers.some((killer) => resolveTestProject(mutant, killer).endsWith('mysql')),
})

export function groupByNeeds(
  mutants: readonly Mutant[],
): readonly { readonly needs: Needs; readonly group: Mutant[] }[] {
  const groups = new Map<string, { needs: Needs; group: Mutant[] }>()
  for (const mutant of mutants) {
    const needs = getNeeds(mutant)
    const key = JSON.stringify(needs)
    groups.set(key, { needs, group: [...(groups.get(key)?.group ?? []), mutant] })
  }
  return [...groups.values()]
}

export async function createSandbox(root: string, needs: Needs, cleanUp: CleanUp): Promise<Sandbox> {
  const checkout = await copyCheckout(root, cleanUp)
  const environment: Sandbox['environment'] = needs.build ? {} : { OUTBOX_TEST_WITHOUT_BUILD: 'true' }
  if (!needs.mysql) {
    return { checkout, environment, endSessions: () => Promise.resolve() }
  }

  const server = await startMysql()
  cleanUp.add(() => server.stop())
  const url = server.url('')
  return { checkout, environment: { ...environment, OUTBOX_MYSQL_URL: url }, endSessions: () => endSessions(url) }
}

async function endSessions(url: string): Promise<void> {
  const connection = await createConnection(url)
  try {
    const [sessions] = await connection.query<RowDataPacket[]>(
      `SELECT id AS id FROM information_schema.processlist WHERE id <> CONNECTION_ID() AND command <> 'Daemon'`,
    )
    // Ignore errors because a session might already be closed.
    for (const session of sessions) {
      await connection.query('KILL ?', [session['id']]).catch(() => undefined)
    }
  } finally {
    await connection.end()
  }
}
