import { CommitTransactionCommand, BeginTransactionCommand, ExecuteStatementCommand } from '@aws-sdk/client-rds-data'
import { afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { FaultSetting } from '../../src/local/faults/rules.js'
import { sumLocalBacklog } from '../support/local-stack/outbox-clients.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

// The relay has no schedule, so tests can observe the effects of a fault one run at a time.
const { stack, clients } = await startTestStack({ relays: 0, config: { relay: { ...longTimeouts, retryBaseMs: 50 } } })
afterEach(() => stack.faults.clear())

type Rule = FaultSetting['rules'][number]

/** Sets faults through the control API, as an external client would. */
async function putFaults(...rules: readonly Rule[]): Promise<void> {
  const response = await fetch(`${stack.description.endpoint}/_local/faults`, {
    method: 'PUT',
    body: JSON.stringify({ seed: 1, rules }),
  })
  expect(response.status).toBe(200)
}

async function getHitCounts(): Promise<readonly number[]> {
  const response = await fetch(`${stack.description.endpoint}/_local/faults`)
  return ((await response.json()) as { rules: { hits: number }[] }).rules.map((rule) => rule.hits)
}

const count = async (table: string) => {
  const response = await clients.execute(`SELECT count(*) AS n FROM ${table}`)
  return response.records![0]![0]!.longValue
}
const injectDataApiFault = (fault: Rule['fault'], overrides: Partial<Rule> = {}) =>
  putFaults({ service: 'rds-data', fault, ...overrides })

describe('Data API fault injection', () => {
  const insert = 'INSERT INTO probe (n) VALUES (1)'
  beforeAll(async () => {
    await clients.execute('CREATE TABLE probe (n integer)')
  })
  afterEach(async () => {
    stack.faults.clear()
    await clients.execute('DELETE FROM probe')
  })

  it('an error fault fails the call with the specified error without running the statement', async () => {
    await injectDataApiFault(
      { kind: 'error', name: 'DatabaseErrorException', status: 400, message: 'ERROR: no; SQLState: 40001' },
      { times: 1 },
    )

    await expect(clients.execute(insert)).rejects.toMatchObject({
      name: 'DatabaseErrorException',
      message: 'ERROR: no; SQLState: 40001',
    })
    expect(await count('probe')).toBe(0)
  })

  it('a throttle fault fails the call with ThrottlingException without running the statement', async () => {
    await injectDataApiFault({ kind: 'throttle' }, { times: 1 })

    await expect(clients.execute(insert)).rejects.toMatchObject({ name: 'ThrottlingException' })
    expect(await count('probe')).toBe(0)
  })

  it('a latency fault delays the response', async () => {
    await injectDataApiFault({ kind: 'latency', ms: 200 }, { match: 'INSERT INTO probe' })

    const startedAtMs = performance.now()
    await clients.execute(insert)

    expect(performance.now() - startedAtMs).toBeGreaterThan(190)
    expect(await count('probe')).toBe(1)
  })

  it('a drop-reply fault resets the connection after the statement runs', async () => {
    await injectDataApiFault({ kind: 'drop-reply' }, { match: 'INSERT INTO probe' })

    await expect(clients.execute(insert)).rejects.toMatchObject({ code: 'ECONNRESET' })
    expect(await count('probe')).toBe(1)
  })

  it('a drop-reply fault on CommitTransaction resets the connection after the commit', async () => {
    const { resourceArn, secretArn, database } = stack.description
    const target = { resourceArn, secretArn }
    const { transactionId } = await clients.rds.send(new BeginTransactionCommand({ ...target, database }))
    await clients.rds.send(new ExecuteStatementCommand({ ...target, transactionId, sql: insert }))
    await injectDataApiFault({ kind: 'drop-reply' }, { operation: 'CommitTransaction' })

    await expect(clients.rds.send(new CommitTransactionCommand({ ...target, transactionId }))).rejects.toMatchObject({
      code: 'ECONNRESET',
    })
    expect(await count('probe')).toBe(1)
  })

  it('a reset fault resets the connection before the statement runs', async () => {
    await injectDataApiFault({ kind: 'reset' }, { match: 'INSERT INTO probe' })

    await expect(clients.execute(insert)).rejects.toMatchObject({ code: 'ECONNRESET' })
    expect(await count('probe')).toBe(0)
  })

  it('a resuming fault fails calls with DatabaseResumingException for the configured time', async () => {
    await injectDataApiFault({ kind: 'resuming', seconds: 0.5 })
    const startedAtMs = performance.now()

    await expect(clients.execute(insert)).rejects.toMatchObject({ name: 'DatabaseResumingException' })
    await expect
      .poll(() =>
        clients.execute(insert).then(
          () => 'awake',
          (error: unknown) => (error as Error).name,
        ),
      )
      .toBe('awake')

    expect(performance.now() - startedAtMs).toBeGreaterThan(490)
    expect(await count('probe')).toBe(1)
  })
})

describe('a relay under injected faults', () => {
  /** Runs the relay once and returns the remaining backlog. */
  const runRelay = async () => {
    const { error } = await stack.invoke('relay')
    expect(error).toBeNull()
    return sumLocalBacklog(await stack.state())
  }

  /** Each destination with its service and the queue that receives its messages. */
  const destinations = [
    ['queue', 'sqs', 'queue'],
    ['fifo', 'sqs', 'fifo'],
    ['bus', 'events', 'bus-target'],
    ['topic', 'sns', 'topic-subscriber'],
  ] as const
  const faults: readonly Rule['fault'][] = [
    { kind: 'error', name: 'InternalFailure', status: 500 },
    { kind: 'throttle' },
    { kind: 'reset' },
    { kind: 'drop-reply' },
    { kind: 'latency', ms: 300 },
    { kind: 'entry-error', code: 'InternalError' },
    { kind: 'entry-missing' },
  ]

  it.each(faults)('loses no events when destinations have the $kind fault', async (fault) => {
    const oneTimeFault = { match: 'unlucky', times: 1, fault }
    await putFaults(...destinations.map(([destination, service]) => ({ service, destination, ...oneTimeFault })))
    const payloads = ['{"n":1}', '{"n":"unlucky"}', '{"n":3}']
    for (const [destination] of destinations) {
      for (const payload of payloads) {
        await clients.insert('FaultTried', payload, destination)
      }
    }

    await runRelay()
    expect(await getHitCounts()).toEqual([1, 1, 1, 1])

    // The remaining events are waiting for a retry.
    await expect.poll(async () => (await runRelay()).due).toBe(0)
    for (const [destination, , queue] of destinations) {
      // A lost response duplicates every message in the request, except in a FIFO queue.
      const messages = await clients.take(queue, payloads.length)
      for (const payload of payloads) {
        expect(
          messages.some((body) => body.includes(`"data":${payload}`)),
          `${payload} to ${destination}`,
        ).toBe(true)
      }
      await drain(queue)
    }
  })

  it('counts an event as delivered if its destination confirms and then drops it', async () => {
    await putFaults({ service: 'sqs', destination: 'queue', match: 'unlucky', fault: { kind: 'swallow' } })
    await clients.insert('FaultTried', '{"n":"unlucky"}', 'queue')
    await clients.insert('FaultTried', '{"n":2}', 'queue')

    expect((await runRelay()).due).toBe(0)
    expect(await clients.take('queue', 1)).toEqual([expect.stringContaining('"data":{"n":2}')])
    expect(await drain('queue')).toBe(0)
  })

  it('waits for a resuming cluster and delivers in the same run', async () => {
    await clients.insert('FaultTried', '{"n":1}', 'queue')
    await putFaults({ service: 'rds-data', fault: { kind: 'resuming', seconds: 1 } })

    await runRelay()
    stack.faults.clear()

    expect(sumLocalBacklog(await stack.state()).due).toBe(0)
    await clients.take('queue', 1)
  })

  /** Empties a queue and returns the number of messages it contained. */
  async function drain(queue: string): Promise<number> {
    const messageCount = await clients.waiting(queue)
    if (messageCount > 0) {
      await clients.take(queue, messageCount)
    }
    return messageCount
  }
})
