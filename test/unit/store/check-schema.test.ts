import { describe, expect, test } from 'vitest'
import { SqlError } from '../../../src/core/model/errors.js'
import { checkSchema, readSchemaCheck, schemaVersion } from '../../../src/store/shared/check-schema.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { migrate } from '../../../src/store/migrate/migrator.js'

const expectation = { relayVersion: '0.10.2', installation: 'orders', schema: 'public' }
const meta = { schemaVersion, minRelayVersion: '0.10.0', installation: 'orders' }
const getReason = (check: ReturnType<typeof checkSchema>) => (check.ok ? null : check.reason)

describe('the schema check of a compatible outbox', () => {
  test.each([
    ['the current schema version', meta],
    ['an outbox that has no installation name yet', { ...meta, installation: null }],
    ['a newer schema that still supports this release', { ...meta, schemaVersion: schemaVersion + 7 }],
    ['a schema whose minimum relay version is this release', { ...meta, minRelayVersion: '0.10.2' }],
    ['a lower minimum relay version that sorts higher as text', { ...meta, minRelayVersion: '0.9.11' }],
  ])('accepts %s', (_, storedMeta) => {
    expect(checkSchema(storedMeta, expectation)).toEqual({ ok: true })
  })

  test('accepts a prerelease of the minimum relay version', () => {
    expect(checkSchema({ ...meta, minRelayVersion: '0.10.2' }, { ...expectation, relayVersion: '0.10.2-dev' })).toEqual(
      {
        ok: true,
      },
    )
  })
})

describe('the schema check of an incompatible outbox', () => {
  test.each([
    [
      'a schema without an outbox',
      null,
      'schema "public" has no outbox: run the migration (on Lambda, invoke the migrate function; for a relay process, run npx --no-install aurora-outbox-relay migrate --config <file>)',
    ],
    [
      'an outbox that is too new',
      { ...meta, minRelayVersion: '0.10.3' },
      'the outbox in schema "public" is too new: it needs relay 0.10.3 or later, but this is 0.10.2; deploy the newer release',
    ],
    [
      'an outbox that requires a newer major version',
      { ...meta, minRelayVersion: '1.0.0' },
      'the outbox in schema "public" is too new: it needs relay 1.0.0 or later, but this is 0.10.2; deploy the newer release',
    ],
    [
      'an outbox with an outdated schema version',
      { ...meta, schemaVersion: 2 },
      `the outbox in schema "public" has schema version 2, but this release needs ${schemaVersion}: run the migration (npx --no-install aurora-outbox-relay migrate)`,
    ],
    [
      "another installation's outbox",
      { ...meta, installation: 'billing' },
      'the outbox in schema "public" is served by installation "billing", so "orders" must not deliver from it. ' +
        'If this database is a copy, follow docs/operate/restore.md, which first discards its pending events. ' +
        'To undo a takeover, deploy "orders" with takeOverFrom set to "billing"',
    ],
  ])('rejects %s with one line of advice', (_, storedMeta, line) => {
    expect(getReason(checkSchema(storedMeta, expectation))).toBe(line)
  })

  const createFailingStore = (sqlState: string | undefined) => ({
    meta: () => Promise.reject(new SqlError('permanent', 'no', { errorName: 'DatabaseErrorException', sqlState })),
  })

  test.each(['42P01', '3F000'])('reports that the schema has no outbox after SQLSTATE %s', async (sqlState) => {
    expect(await readSchemaCheck(createFailingStore(sqlState), expectation)).toEqual(checkSchema(null, expectation))
  })

  test('reports that the database user may not read the outbox after a permission error', async () => {
    expect(getReason(await readSchemaCheck(createFailingStore('42501'), expectation))).toMatch(
      /^the database user is not allowed to read the outbox/,
    )
  })

  test.each(['28P01', undefined])('rethrows an unrelated SQL error (SQLSTATE %s)', async (sqlState) => {
    await expect(readSchemaCheck(createFailingStore(sqlState), expectation)).rejects.toThrow(SqlError)
  })
})

test('the migration rejects MariaDB before changing anything', async () => {
  const version = '11.4.2-MariaDB'
  const database = {
    serverVersion: () => Promise.resolve(version),
    execute: () => Promise.resolve({ rows: [{ version }], updatedRows: 0, repeated: false }),
    begin: () => Promise.reject(new Error('The migration began a transaction.')),
  }
  const options = { schema: 'outbox', clock: systemClock, deadline: { remainingMs: () => 60_000 } }

  await expect(migrate(database, options)).rejects.toThrow('MariaDB is not supported')
})
