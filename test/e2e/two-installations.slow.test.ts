import { afterAll, describe, expect, it } from 'vitest'
import type { LocalFunction } from '../../src/local/lambda/local-function.js'
import { loginSecretArn, RESOURCE_ARN } from '../../src/local/setup/database.js'
import { handlerProcess, repeat, type HandlerProcessOptions } from '../support/local-stack/handler-process.js'
import { runOutbox } from '../support/commands/outbox-command.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

const passSeconds = 5

const { stack, connect } = await startTestStack({ relays: 0 })
const client = await connect()
const handlers: LocalFunction[] = []
afterAll(() => Promise.all(handlers.map((handler) => handler.stop())))

/** The stack's installation is `local`. A second installation, `shop`, uses the same outbox with a different queue. */
describe('a second installation on an outbox', () => {
  function start(
    installation: 'local' | 'shop',
    handler: HandlerProcessOptions['handler'],
    settings: Readonly<Record<string, unknown>> = {},
  ): LocalFunction {
    const { endpoint, queues } = stack.description
    const name = installation === 'local' ? 'queue' : 'bus-target'
    const localFunction = handlerProcess({
      handler,
      endpoint,
      installation,
      destinations: { [name]: { type: 'sqs', queueUrl: queues[name]! } },
      settings: handler === 'relay' ? { passSeconds } : settings,
    })
    handlers.push(localFunction)
    return localFunction
  }

  const write = (eventType: string) =>
    client.query(`INSERT INTO outbox.events (event_type, payload) VALUES ($1, '{}')`, [eventType])
  const readDestinations = async (eventType: string) =>
    (
      await client.query<{ to: string }>(
        'SELECT r.destination AS "to" FROM outbox.receipts r JOIN outbox.events o ON o.id = r.event_id WHERE o.event_type = $1',
        [eventType],
      )
    ).rows.map(({ to }) => to)
  const invokeAndGetError = async (handler: LocalFunction) => (await handler.invoke()).error?.message
  const formatOwnershipError = (owner: string, other: string) =>
    `the outbox in schema "outbox" is served by installation "${owner}", so "${other}" must not deliver from it`

  it('fails in its migrate, relay, cleanup and monitor functions with an error that names both installations', async () => {
    expect(await invokeAndGetError(start('shop', 'migrate'))).toContain(formatOwnershipError('local', 'shop'))
    await write('Before')
    for (const handler of ['relay', 'cleanup', 'monitor'] as const) {
      expect(await invokeAndGetError(start('shop', handler)), handler).toContain(formatOwnershipError('local', 'shop'))
    }
    expect(await readDestinations('Before')).toEqual([])
  })

  it("becomes the owner with takeOverFrom, which stops the previous owner's relay after its current run", async () => {
    expect(await invokeAndGetError(start('local', 'migrate'))).toBeUndefined()
    const oldRelay = repeat(start('local', 'relay'))
    await write('Shared')
    await expect.poll(() => readDestinations('Shared'), { timeout: 60_000 }).toEqual(['queue'])

    const takeover = await start('shop', 'migrate', { takeOverFrom: 'local' }).invoke()
    const takenAtMs = performance.now()

    expect(takeover.error).toBeNull()
    expect(takeover.result).toMatchObject({ installation: 'shop', applied: [] })
    // One event was routed to the bus, which is no longer configured.
    expect(takeover.logs.filter((line) => line.includes('"destination-removed"'))).toEqual([
      expect.stringMatching(/"destination":"bus","events":1/),
    ])
    const newRelay = repeat(start('shop', 'relay'))

    await oldRelay.ended
    const last = oldRelay.results.at(-1)!
    expect(last.error).toMatchObject({
      name: 'SchemaError',
      message: expect.stringContaining(formatOwnershipError('shop', 'local')) as string,
    })
    expect(last.logs.some((line) => line.includes('"schema-refused"'))).toBe(true)

    // Every invocation after the takeover failed, and the previous invocation ended on time.
    expect(oldRelay.results.filter(({ begunAtMs, error }) => begunAtMs > takenAtMs && error === null)).toEqual([])
    const lastSuccessfulRun = oldRelay.results.at(-2)
    expect(lastSuccessfulRun?.error).toBeNull()
    expect(lastSuccessfulRun!.durationMs).toBeLessThan((passSeconds + 30) * 1000)

    await write('After')
    await expect.poll(() => readDestinations('After'), { timeout: 60_000 }).toEqual(['bus-target'])
    await newRelay.finish()
    for (const handler of ['cleanup', 'monitor', 'migrate'] as const) {
      expect(await invokeAndGetError(start('local', handler)), handler).toContain(formatOwnershipError('shop', 'local'))
    }
  })

  it('loses ownership when the first installation runs outbox migrate --take-over-from', async () => {
    const { endpoint } = stack.description
    const migrate = (...args: readonly string[]) =>
      runOutbox(['migrate', '--json', ...args], {
        AWS_ENDPOINT_URL: endpoint,
        AWS_REGION: 'us-east-1',
        AWS_ACCESS_KEY_ID: 'local',
        AWS_SECRET_ACCESS_KEY: 'local',
        OUTBOX_CLUSTER_ARN: RESOURCE_ARN,
        OUTBOX_SECRET_ARN: loginSecretArn('owner'),
        OUTBOX_DATABASE: stack.description.database,
      })

    const withoutTakeover = await migrate('--installation', 'local')
    expect(withoutTakeover).toMatchObject({ out: '', code: 4 })
    expect(withoutTakeover.err).toContain(formatOwnershipError('shop', 'local'))

    const withoutName = await migrate('--take-over-from', 'shop')
    expect(withoutName.err).toContain('--take-over-from requires --installation')

    const { code, out } = await migrate('--installation', 'local', '--take-over-from', 'shop')
    expect([code, JSON.parse(out)]).toMatchObject([0, { installation: 'local' }])
    expect(await invokeAndGetError(start('shop', 'relay'))).toContain(formatOwnershipError('local', 'shop'))
    expect((await start('local', 'relay').invoke()).error).toBeNull()
  })
})
