import { RDSDataClient, ExecuteStatementCommand, ExecuteSqlCommand } from '@aws-sdk/client-rds-data'
import { afterAll, describe, expect, it } from 'vitest'
import { createDataApi } from '../../../src/local/data-api/data-api.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { startTestDataApi } from '../../support/database/data-api.js'
import { dataApiClient, failure } from '../../support/database/data-api-client.js'

const api = await startTestDataApi()
const { execute, value, begin, rollback } = dataApiClient(api)
const request = (path: string, init: RequestInit = {}) =>
  fetch(`${api.endpoint}${path}`, {
    method: 'POST',
    headers: { authorization: 'any', 'content-type': 'application/json' },
    ...init,
  })

await execute('CREATE TABLE facts (n int)')

describe("the local Data API's validation", () => {
  it('rejects a secret whose user cannot log in', async () => {
    expect(await failure(execute('SELECT 1', { secretArn: api.secretFor('nobody_here') }))).toMatchObject({
      name: 'InvalidSecretException',
      status: 400,
      message: 'role "nobody_here" does not exist; SQLState: 28000',
    })
  })

  it('rejects a request without the required sql field', async () => {
    const response = await request('/Execute', {
      body: JSON.stringify({ resourceArn: api.resourceArn, secretArn: api.secretArn }),
    })
    expect(response.status).toBe(400)
    expect(response.headers.get('x-amzn-errortype')).toMatch(/^ValidationException:/)
    expect(await response.json()).toMatchObject({ message: expect.stringContaining("Value at 'sql'") as string })
  })

  it('rejects the deprecated ExecuteSql operation', async () => {
    const client = new RDSDataClient({ ...api.clientConfig, maxAttempts: 1 })
    const input = {
      dbClusterOrInstanceArn: api.resourceArn,
      awsSecretStoreArn: api.secretArn,
      sqlStatements: 'SELECT 1',
    }

    // oxlint-disable-next-line typescript/no-deprecated -- The test checks that this operation is rejected.
    expect(await failure(client.send(new ExecuteSqlCommand(input)))).toMatchObject({ name: 'ValidationException' })
    client.destroy()
  })

  it.each([
    ['a request without authentication', '/Execute', { headers: {} }, 403, 'MissingAuthenticationTokenException'],
    ['a malformed JSON body', '/Execute', { body: '{"sql":' }, 400, 'SerializationException'],
    ['a PUT request', '/Execute', { method: 'PUT' }, 404, 'UnknownOperationException'],
    ['an unknown operation', '/Nothing', {}, 404, 'UnknownOperationException'],
    ['an operation named after a property of Object.prototype', '/constructor', {}, 404, 'UnknownOperationException'],
  ])('rejects %s', async (_, path, init, status, name) => {
    const response = await request(path, init)
    expect([response.status, response.headers.get('x-amzn-errortype')?.split(':')[0]]).toEqual([status, name])
  })
})

describe('an SQL error from the local Data API', () => {
  it('keeps the text and SQLSTATE that a function raised', async () => {
    const raise = `DO $$ BEGIN RAISE EXCEPTION 'too late' USING ERRCODE = 'OB001', HINT = 'claim again'; END $$`
    expect((await failure(execute(raise))).message).toBe('ERROR: too late; Hint: claim again; SQLState: OB001')
  })

  it('includes the SQLSTATE for a lock timeout', async () => {
    const blocker = await api.db.connect()
    await blocker.query('BEGIN')
    await blocker.query('LOCK TABLE facts')
    const transactionId = await begin()
    await execute(`SET LOCAL lock_timeout = '10ms'`, { transactionId })

    expect((await failure(execute('SELECT * FROM facts', { transactionId }))).message).toMatch(/SQLState: 55P03$/)
    await rollback(transactionId)
    await blocker.query('ROLLBACK')
  })
})

describe("the local Data API's authentication", () => {
  it("runs a statement with the privileges of the secret's database user", async () => {
    await api.db.query('CREATE ROLE data_api_reader LOGIN')
    const secretArn = api.secretFor('data_api_reader')

    expect(await value('SELECT current_user::text', { secretArn })).toEqual({ stringValue: 'data_api_reader' })
    expect((await failure(execute('INSERT INTO facts VALUES (1)', { secretArn }))).message).toMatch(
      /permission denied .*SQLState: 42501$/s,
    )
    await api.db.query('DROP ROLE data_api_reader')
  })
})

describe('the local Data API during a PostgreSQL crash', async () => {
  const postgres = await startPostgres()
  const { resourceArn, secretArn } = api
  const dataApi = createDataApi({
    server: postgres,
    resourceArn,
    readSecret: () => Promise.resolve('{"username":"postgres","password":"any"}'),
  })
  afterAll(async () => {
    await dataApi.stop()
    await postgres.stop()
  })
  const call = async (path: string, members: object) => {
    const body = Buffer.from(JSON.stringify({ resourceArn, secretArn, ...members }))
    const response = await dataApi.handle({ method: 'POST', path, headers: { authorization: 'any' }, body })
    const fault = response.headers['x-amzn-errortype']?.split(':')[0]
    return { status: response.status, fault, ...(JSON.parse(response.body.toString()) as Record<string, unknown>) }
  }
  const select = (sql: string, members: object = {}) => call('/Execute', { sql, ...members })

  it('fails running and new statements until the server restarts', async () => {
    const { transactionId } = (await call('/BeginTransaction', {})) as { transactionId?: string }
    const runningStatement = select('SELECT pg_sleep(60)::text')
    await expect
      .poll(() =>
        select(`SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pg_sleep(60)%' AND pid <> pg_backend_pid()`),
      )
      .toMatchObject({
        records: [[{ longValue: 1 }]],
      })
    await postgres.crash()

    expect(await runningStatement).toMatchObject({
      status: 400,
      fault: 'DatabaseErrorException',
      message: expect.stringMatching(/SQLState: 08006$/) as string,
    })
    expect(await select('SELECT 1')).toEqual({ status: 504, fault: 'DatabaseUnavailableException' })

    await postgres.restart()
    expect(await select('SELECT 1')).toMatchObject({ status: 200, records: [[{ longValue: 1 }]] })
    expect(await select('SELECT 1', { transactionId })).toMatchObject({
      status: 404,
      fault: 'TransactionNotFoundException',
    })
  })
})

describe('injected Data API faults', () => {
  const client = new RDSDataClient({ ...api.clientConfig, maxAttempts: 1 })
  afterAll(() => client.destroy())
  const { resourceArn, secretArn, database } = api
  const insert = (n: number) =>
    client.send(
      new ExecuteStatementCommand({ resourceArn, secretArn, database, sql: `INSERT INTO facts VALUES (${n})` }),
    )
  const readFacts = async () => (await api.db.query<{ n: number }>('SELECT n FROM facts ORDER BY n')).map(({ n }) => n)

  it('fail only the configured number of calls, executing the statement only for a drop-reply fault', async () => {
    api.inject({ match: 'facts', fault: { kind: 'reset' } })
    await failure(insert(10))
    api.inject({ operation: 'Execute', fault: { kind: 'drop-reply' } })
    await failure(insert(11))
    api.inject({ match: /VALUES \(12\)/, times: 2, fault: { kind: 'error', name: 'DatabaseResumingException' } })

    expect((await failure(insert(12))).name).toBe('DatabaseResumingException')
    expect((await failure(insert(12))).name).toBe('DatabaseResumingException')
    expect(await readFacts()).toEqual([11])

    await insert(12)
    expect(await readFacts()).toEqual([11, 12])
  })
})
