// Building the handlers and starting MySQL take longer than most killers do. So a build happens only for the killers that run
// it, and one MySQL server serves all mutants of a copy of the checkout.
import { createConnection, type RowDataPacket } from 'mysql2/promise'
import { startMysql } from '../../../src/local/mysql/server.js'
import type { CleanUp } from '../deploy-check/clean-up.js'
import { copyCheckout, type Checkout } from './checkout.js'
import { projectOf, tierOf, type Mutant } from './mutant.js'

/** What the killers of a mutant need besides the sources. */
export interface Needs {
  readonly build: boolean
  readonly mysql: boolean
}

/** A copy of the checkout, with what its killers need. */
export interface Workplace {
  readonly checkout: Checkout
  readonly environment: Readonly<Record<string, string>>
  /** Ends the MySQL sessions that an earlier run left, because a claim that still waits would block the next installation. */
  readonly endSessions: () => Promise<void>
}

/** The other tiers get no `dist`. A killer of theirs that needs it after all is red without a mutant, which ends the run. */
const TIERS_WITH_BUILD: readonly string[] = ['e2e', 'infra', 'upgrade']

const needsOf = (mutant: Mutant): Needs => ({
  build: mutant.killers.some(({ file }) => TIERS_WITH_BUILD.includes(tierOf(file))),
  mysql: mutant.killers.some((killer) => projectOf(mutant, killer).endsWith('mysql')),
})

export function groupByNeeds(mutants: readonly Mutant[]): readonly { readonly needs: Needs; readonly group: Mutant[] }[] {
  const groups = new Map<string, { needs: Needs; group: Mutant[] }>()
  for (const mutant of mutants) {
    const needs = needsOf(mutant)
    const key = JSON.stringify(needs)
    groups.set(key, { needs, group: [...(groups.get(key)?.group ?? []), mutant] })
  }
  return [...groups.values()]
}

export async function prepare(root: string, needs: Needs, cleanUp: CleanUp): Promise<Workplace> {
  const checkout = await copyCheckout(root, cleanUp)
  const environment: Workplace['environment'] = needs.build ? {} : { OUTBOX_TEST_WITHOUT_BUILD: 'true' }
  if (!needs.mysql) return { checkout, environment, endSessions: () => Promise.resolve() }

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
    // A session may have ended by itself in the meantime.
    for (const session of sessions) await connection.query('KILL ?', [session['id']]).catch(() => undefined)
  } finally {
    await connection.end()
  }
}
