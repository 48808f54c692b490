import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { createConnector } from '../../../src/db/direct/connector.js'
import { createCredentials } from '../../../src/db/direct/credentials.js'
import type { Session } from '../../../src/db/direct/driver.js'
import { createTransaction } from '../../../src/db/direct/transaction.js'
import { parseDatabaseUrl } from '../../../src/db/direct/url.js'
import { migration } from '../../../src/store/mysql/migration.js'
import { TestClock } from '../../support/relay/test-clock.js'

const ADD_KEY = 'ALTER TABLE inbox ADD KEY (processed_at)'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** Creates a database that takes ten minutes to add a key. */
function createSlowDatabase(timeoutMs: number) {
  const url = parseDatabaseUrl('mysql://relay@localhost/shop')
  const connector = createConnector({ url, credentials: createCredentials(url, undefined) }, () =>
    Promise.reject(new Error()),
  )

  const session: Partial<Session> = {
    isOpen: () => true,
    async query({ pieces }) {
      if (pieces.includes(ADD_KEY)) {
        await new Promise((resolve) => setTimeout(resolve, 600_000))
      }
      return { rows: [], updatedRows: 0 }
    },
  }

  const deadline = { remainingMs: () => timeoutMs }
  const transaction = createTransaction(session as Session, {
    connector,
    deadlineOf: () => deadline,
    serverVersion: '8.4.0',
  })

  const database: Partial<SqlDatabase> = { begin: () => Promise.resolve(transaction) }
  return {
    transaction,
    context: { database: database as SqlDatabase, schema: 'outbox', clock: new TestClock(), deadline },
  }
}

async function runToCompletion(work: Promise<unknown>): Promise<string> {
  const outcome = work.then(() => 'done', String)
  await vi.runAllTimersAsync()
  return outcome
}

it("a ten-minute MySQL index build times out only if the migration's deadline is shorter", async () => {
  expect(await runToCompletion(migration.buildIndex(createSlowDatabase(3_600_000).context, [ADD_KEY]))).toBe('done')
  expect(await runToCompletion(migration.buildIndex(createSlowDatabase(300_000).context, [ADD_KEY]))).toContain(
    'timed out',
  )
})

it('a ten-minute statement outside a migration times out despite a one-hour deadline', async () => {
  expect(
    await runToCompletion(createSlowDatabase(3_600_000).transaction.execute({ sql: ADD_KEY, repeatable: false })),
  ).toContain('timed out')
})
