// The public createRdsDataClient() retries the calls that didn't run, and no others.
import {
  BatchExecuteStatementCommand,
  ExecuteStatementCommand,
  type Field,
  type SqlParameter,
} from '@aws-sdk/client-rds-data'
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createDataApiDatabase, createRdsDataClient } from '../../src/client/drivers/data-api.js'
import { systemClock, systemRandom } from '../../src/platform/system-clock.js'
import { PlanDatabase } from '../support/library/database.js'

const { api, sdk, target } = await PlanDatabase.start()
const client = createRdsDataClient(api.clientConfig)
afterAll(() => client.destroy())

const INSERT = 'INSERT INTO ballast VALUES (1)'
const THROTTLING = { kind: 'error', name: 'ThrottlingException', message: 'Rate exceeded' } as const
const NO_RESOURCES = { ...THROTTLING, message: 'The request was throttled because of insufficient resources.' }
let waitsMs: number[] = []

const countRows = async () => (await sdk.executeStatement({ ...target, sql: 'SELECT n FROM ballast' })).records?.length

async function begin() {
  const { transactionId } = await sdk.beginTransaction(target)
  onTestFinished(async () => {
    await sdk.rollbackTransaction({ ...target, transactionId }).catch(() => undefined)
  })
  return transactionId
}

beforeEach(async () => {
  await sdk.executeStatement({ ...target, sql: 'DELETE FROM ballast' })
  waitsMs = []
  const sleep = vi.spyOn(systemClock, 'sleep').mockImplementation((ms) => Promise.resolve(void waitsMs.push(ms)))
  onTestFinished(() => sleep.mockRestore())
})

describe.each([
  ['outside a transaction', () => Promise.resolve(undefined)],
  ['in a transaction', begin],
])('a statement %s', (_, startTransaction) => {
  it.for([THROTTLING, NO_RESOURCES, { kind: 'error', name: 'Unlisted', status: 429 } as const])(
    'runs once if it is throttled three times with %j',
    async (fault) => {
      const transactionId = await startTransaction()
      api.inject({ times: 3, fault })

      await client.send(new ExecuteStatementCommand({ ...target, transactionId, sql: INSERT }))

      if (transactionId !== undefined) {
        await sdk.commitTransaction({ ...target, transactionId })
      }
      expect(await countRows()).toBe(1)
    },
  )

  it('fails after three retries with growing, jittered waits', async () => {
    const transactionId = await startTransaction()
    const random = vi.spyOn(systemRandom, 'next').mockReturnValue(0.6)
    onTestFinished(() => random.mockRestore())
    api.inject({ times: 4, fault: THROTTLING })

    const result = client.send(new ExecuteStatementCommand({ ...target, transactionId, sql: INSERT }))

    await expect(result).rejects.toMatchObject({ name: 'ThrottlingException' })
    // The jitter adds 60% to 125, 250 and 500 ms.
    expect(waitsMs).toEqual([200, 400, 800])
  })

  it.for([
    { kind: 'drop-reply' },
    { kind: 'reset' },
    { kind: 'error', name: 'InternalServerErrorException', status: 500 },
    { kind: 'error', name: 'ServiceUnavailableError', status: 503 },
    { kind: 'error', name: 'StatementTimeoutException' },
    { kind: 'error', name: 'DatabaseErrorException', message: 'ThrottlingException: Rate exceeded; SQLState: P0001' },
  ] as const)("isn't resent after %j", async (fault) => {
    const transactionId = await startTransaction()
    api.requests.length = 0
    api.inject({ fault })

    const result = client.send(new ExecuteStatementCommand({ ...target, transactionId, sql: INSERT }))

    await expect(result).rejects.toBeInstanceOf(Error)
    expect(api.requests).toHaveLength(1)
  })

  it('keeps its values if its command is reused before the retry', async () => {
    const command = new ExecuteStatementCommand({
      ...target,
      transactionId: await startTransaction(),
      sql: 'SELECT :name',
      parameters: [{ name: 'name', value: { stringValue: 'first' } }],
    })
    api.inject({ fault: THROTTLING })

    const result = client.send(command)
    command.input.parameters = [{ name: 'name', value: { stringValue: 'second' } }]

    expect((await result).records).toEqual([[{ stringValue: 'first' }]])
  })
})

class Parameter {
  readonly name = 'name'
  readonly #value: Field

  constructor(value: Field) {
    this.#value = value
  }

  get value() {
    return this.#value
  }
}

describe.each([
  ['throttling', THROTTLING],
  ['a resume', { kind: 'error', name: 'DatabaseResumingException' } as const],
])('the retry after %s', (_, fault) => {
  it.for<[string, (value: Field) => SqlParameter[]]>([
    ['plain objects', (value) => [{ name: 'name', value }]],
    ['a proxy', (value) => new Proxy([{ name: 'name', value }], {})],
    ['a class with a getter', (value) => [new Parameter(value)]],
    ['a method and a cycle', (value) => [{ name: 'name', value: Object.assign(value, { self: value, describe }) }]],
  ])('sends the first values of %s', async ([, buildParameters]) => {
    const value = { stringValue: 'first' }
    const parameters = buildParameters(value)
    vi.mocked(systemClock).sleep.mockImplementation(() => {
      value.stringValue = 'second'
      return Promise.resolve()
    })
    api.inject({ fault })

    const { records } = await client.send(new ExecuteStatementCommand({ ...target, sql: 'SELECT :name', parameters }))

    expect(value.stringValue).toBe('second')
    expect(records).toEqual([[{ stringValue: 'first' }]])
  })

  it('sends the first bytes of a batch', async () => {
    const blobValue = Buffer.from([1, 2, 3])
    vi.mocked(systemClock).sleep.mockImplementation(() => Promise.resolve(void blobValue.fill(0)))
    api.inject({ fault })

    const sql = 'INSERT INTO ballast VALUES (length(:bytes))'
    const parameterSets = [[{ name: 'bytes', value: { blobValue } }]]
    await client.send(new BatchExecuteStatementCommand({ ...target, sql, parameterSets }))

    expect(blobValue[0]).toBe(0)
    expect(api.requests.at(-1)?.body['parameterSets']).toEqual([[{ name: 'bytes', value: { blobValue: 'AQID' } }]])
  })
})

it('the client adds no retries to those of createDataApiDatabase', async () => {
  // The database's timeouts need a clock that really sleeps.
  vi.mocked(systemClock).sleep.mockRestore()
  const send = vi.spyOn(client, 'send')
  onTestFinished(() => send.mockRestore())
  const database = createDataApiDatabase({ ...target, client })
  api.inject({ fault: THROTTLING })

  await database.execute({ sql: INSERT, repeatable: false })

  expect(send).toHaveBeenCalledTimes(2)
})

it('a call is retried if its credentials are throttled', async () => {
  const credentials = vi
    .fn(() => Promise.resolve(api.clientConfig.credentials))
    .mockRejectedValueOnce(Object.assign(new Error('Rate exceeded'), { name: 'Throttling' }))
  const newClient = createRdsDataClient({ ...api.clientConfig, credentials })
  onTestFinished(() => newClient.destroy())

  await newClient.send(new ExecuteStatementCommand({ ...target, sql: INSERT }))

  expect(await countRows()).toBe(1)
})

it.for([Buffer.from([1, 2, 3]), Uint8Array.of(1, 2, 3)])(
  'a retry of createDataApiDatabase sends the first bytes of %o',
  async (bytes) => {
    vi.mocked(systemClock).sleep.mockRestore()
    const database = createDataApiDatabase({ ...target, client })
    api.inject({ match: ':bytes', fault: { kind: 'reset', meanwhile: () => Promise.resolve(bytes.fill(0)) } })

    await database.execute({ sql: 'SELECT length(:bytes) AS n', parameters: { bytes }, repeatable: true })

    expect(bytes[0]).toBe(0)
    expect(api.requests.at(-1)?.body['parameters']).toEqual([{ name: 'bytes', value: { blobValue: 'AQID' } }])
  },
)

describe("a service's middleware that sends its own statement first", () => {
  const SETUP = 'SELECT 1'

  /** Each policy says whether to send the statement, given how often it was sent and how often it succeeded. */
  describe.each([
    ['on every attempt', () => true],
    ['on the first attempt', ({ sent }) => sent === 0],
    ['until it succeeds', ({ succeeded }) => succeeded === 0],
  ] satisfies [string, (counts: { sent: number; succeeded: number }) => boolean][])('%s', (_, shouldSend) => {
    it.for([[[]], [[SETUP]], [[INSERT]], [[SETUP, INSERT]]])(
      "doesn't replace the caller's statement if %j are throttled",
      async ([throttled = []]) => {
        const newClient = createRdsDataClient(api.clientConfig)
        onTestFinished(() => newClient.destroy())
        const counts = { sent: 0, succeeded: 0 }
        newClient.middlewareStack.add(
          (next) => async (call) => {
            if (shouldSend(counts)) {
              counts.sent++
              await next({ ...call, input: { ...target, sql: SETUP } })
              counts.succeeded++
            }
            return next(call)
          },
          { step: 'initialize', priority: 'low' },
        )
        for (const match of throttled) {
          api.inject({ match, fault: THROTTLING })
        }

        await newClient.send(new ExecuteStatementCommand({ ...target, sql: INSERT }))

        expect(await countRows()).toBe(1)
      },
    )
  })
})

it.for([
  ['new arrays', (input, part) => ({ ...input, parameterSets: [part] })],
  [
    'one reused array',
    (input, part, reused) => {
      reused[0] = part
      return { ...input, parameterSets: reused }
    },
  ],
] satisfies [string, (input: object, part: SqlParameter[], reused: SqlParameter[][]) => object][])(
  "a service's middleware can resume a batch that it splits into %s",
  async ([, buildInput]) => {
    const newClient = createRdsDataClient(api.clientConfig)
    onTestFinished(() => newClient.destroy())
    const parameterSets = [1, 2, 3].map((longValue) => [{ name: 'n', value: { longValue } }])
    const remainingParts = [...parameterSets]
    const reused: SqlParameter[][] = []
    newClient.middlewareStack.add(
      (next) => async (call) => {
        for (;;) {
          const response = await next({ ...call, input: buildInput(call.input, remainingParts[0]!, reused) as never })
          remainingParts.shift()
          if (remainingParts.length === 0) {
            return response
          }
          // Throttle each part once.
          api.inject({ fault: THROTTLING })
        }
      },
      { step: 'initialize', priority: 'low' },
    )
    api.inject({ fault: THROTTLING })

    await newClient.send(
      new BatchExecuteStatementCommand({ ...target, sql: 'INSERT INTO ballast VALUES (:n)', parameterSets }),
    )

    const { records } = await sdk.executeStatement({ ...target, sql: 'SELECT n FROM ballast ORDER BY n' })
    expect(records).toEqual([[{ longValue: 1 }], [{ longValue: 2 }], [{ longValue: 3 }]])
  },
)
