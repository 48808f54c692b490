import { compileFunction } from 'node:vm'
import { expect, it, vi } from 'vitest'
import { createOutbox, DuplicateEventError } from '../../src/client/drivers/data-api.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { startQueueRigWithDataApi } from '../support/database/engine-data-api.js'
import { ids } from '../support/database/queue-rig.js'

const { api, rig } = await startQueueRigWithDataApi()
const database = api.databaseAs()
const execute = (sql: string) => database.execute({ sql, repeatable: true })
await execute('CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL)')

const [example] = blocksBelow('docs/start/write-events.md', '## Prevent duplicates with an idempotency key', 'ts')

function runExample(log: (message: string) => void): Promise<void> {
  const scope = { database, outbox: createOutbox(), DuplicateEventError, console: { log } }
  const body = `return (async () => { ${example!.replace(/^import .*/, '')} })()`
  const run = compileFunction(body, Object.keys(scope)) as (...values: unknown[]) => Promise<void>
  return run(...Object.values(scope))
}

it.each([
  ['account update', { match: 'UPDATE accounts' }],
  ['outbox write', { match: rig.engine === 'mysql' ? 'write_events' : 'INSERT INTO' }],
  ['commit', { operation: 'CommitTransaction' }],
] as const)(
  'the idempotency key example credits an account once in five concurrent runs if the response to the %s is lost',
  async (_, call) => {
    await rig.reset(['bus'], [{ eventType: '*', to: 'bus' }])
    await execute('DELETE FROM accounts')
    await execute('INSERT INTO accounts VALUES (42, 0)')
    const log = vi.fn<(message: string) => void>()
    api.inject({ ...call, fault: { kind: 'drop-reply' } })

    // A client repeats a request that failed.
    await Promise.all(Array.from({ length: 5 }, () => runExample(log).catch(() => runExample(log))))

    const eventIds = ids(await rig.claim('bus'))
    expect(eventIds).toHaveLength(1)
    expect((await execute('SELECT balance FROM accounts')).rows).toEqual([{ balance: 100 }])
    expect(log.mock.calls).toEqual(Array.from({ length: 4 }, () => [`Already credited by event ${eventIds[0]}`]))
  },
)
