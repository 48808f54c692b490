import { existsSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { facts, type Fact } from '../../scripts/data-api/facts.js'
import { replay } from '../../scripts/data-api/replay.js'
import { startScriptedDataApi, type ScriptedReply } from '../support/database/scripted-data-api.js'

const OK = { answer: {} }
const UNAVAILABLE = { error: 'ServiceUnavailableError', status: 503 }

const fact: Fact = {
  id: 'a-fact',
  engine: 'any',
  situation: 'An INSERT.',
  evidence: 'inferred',
  source: 'this test',
  steps: [{ sql: 'CREATE TABLE {t}' }, { sql: 'INSERT INTO {t}', expect: { status: 200 } }],
}

async function replayWith(replies: ScriptedReply[]) {
  const api = await startScriptedDataApi(replies)
  onTestFinished(() => api.stop())

  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
  const clientConfig = { endpoint: api.endpoint, region: 'us-east-1', credentials }
  const mismatch = await replay(fact, { clientConfig, resourceArn: 'a', secretArn: 'b', database: 'c', schema: 's' })
  return { mismatch, statements: api.calls.map(({ body }) => (JSON.parse(body) as { sql: string }).sql) }
}

describe('replaying a Data API fact', () => {
  it.each<[string, ScriptedReply]>([
    ['a 503', UNAVAILABLE],
    ['throttling', { error: 'ThrottlingException', status: 400 }],
    ['a dropped connection', 'reset'],
  ])('starts over with a new table after %s', async (_, failure) => {
    const { mismatch, statements } = await replayWith([failure, OK])

    expect(mismatch).toBeUndefined()
    expect(statements).toEqual(['CREATE TABLE s.a_fact_1', 'CREATE TABLE s.a_fact_2', 'INSERT INTO s.a_fact_2'])
  })

  it('reports the last error if the service stays unavailable', async () => {
    const { mismatch } = await replayWith([UNAVAILABLE])

    expect(mismatch?.seen).toContain('503 ServiceUnavailableError')
  })

  it('reports an unexpected response without starting over', async () => {
    const { mismatch, statements } = await replayWith([OK, { error: 'ValidationException', status: 400 }, OK])

    expect(mismatch?.expected).toBe('{"status":200}')
    expect(mismatch?.seen).toContain('400 ValidationException')
    expect(statements).toHaveLength(2)
  })
})

it('each fact that the product relies on names an existing file and holds on the local Data API', () => {
  const reliedOnFacts = facts.filter(({ reliedOnBy }) => reliedOnBy !== undefined)

  expect(reliedOnFacts).not.toEqual([])
  expect(reliedOnFacts.filter(({ reliedOnBy }) => !existsSync(reliedOnBy!))).toEqual([])
  expect(reliedOnFacts.filter(({ localDifference }) => localDifference !== undefined)).toEqual([])
})
