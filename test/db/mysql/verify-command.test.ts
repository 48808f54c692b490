import { expect, it } from 'vitest'
import { usingDatabase } from '../../../src/db/using-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { verifyDatabase } from '../../../src/operations/verify/verify-database.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const api = await startMysqlDataApi()

it(
  'outbox verify passes through the Data API and removes its temporary schema and grants',
  { timeout: 300_000 },
  async () => {
    const { clientConfig: clientOptions, resourceArn, secretArn, database } = api
    const { schema, checks } = await usingDatabase(
      { kind: 'data-api', clientOptions, resourceArn, secretArn, database },
      (opened) =>
        verifyDatabase(opened, { clock: systemClock, timeoutMs: 240_000, stop: new AbortController().signal }),
    )

    expect(checks.map(({ name }) => name)).toEqual([
      'connection',
      'migration',
      'write',
      'claim',
      'unicode',
      'large payload',
      'settle',
      'idle wait',
      'removal',
    ])
    expect(checks.filter(({ status }) => status !== 'ok')).toEqual([])
    expect(await api.query('SHOW DATABASES LIKE ?', [schema])).toEqual([])
    expect(await api.query('SELECT user FROM mysql.tables_priv WHERE db = ?', [schema])).toEqual([])
  },
)
