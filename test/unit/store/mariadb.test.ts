import { expect, test } from 'vitest'
import { systemClock } from '../../../src/db/shared/system-clock.js'
import { migrate } from '../../../src/store/migrate/migrator.js'

test('the migration refuses MariaDB by name before it changes anything', async () => {
  const version = '11.4.2-MariaDB'
  const database = {
    serverVersion: () => Promise.resolve(version),
    execute: () => Promise.resolve({ rows: [{ version }], updatedRows: 0, repeated: false }),
    begin: () => Promise.reject(new Error('The migration began a transaction.')),
  }
  const options = { schema: 'outbox', clock: systemClock, deadline: { remainingMs: () => 60_000 } }
  await expect(migrate(database, options)).rejects.toThrow('MariaDB is not supported')
})
