import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import pg from 'pg'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { startLocalStack, type LocalStack, type LocalState } from '../../src/local/stack.js'
import { isAlive } from '../../src/local/server/processes.js'
import { discardLocalProcesses, startLocalProcess } from '../support/local-stack/local-process.js'
import { sumLocalBacklog, outboxClients, type OutboxClients } from '../support/local-stack/outbox-clients.js'
import { listDescendants } from '../support/commands/leftovers.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'

interface Invocation {
  readonly result: object | null
  readonly error: { readonly name: string; readonly message: string } | null
  readonly logs: readonly string[]
}

describe('a local stack', () => {
  let stack: LocalStack
  let clients: OutboxClients
  const lines: string[] = []
  const call = (path: string, method = 'GET', body?: string) =>
    fetch(`${stack.description.endpoint}/_local/${path}`, { method, ...(body === undefined ? {} : { body }) })
  const invoke = async (handler: string): Promise<Invocation> =>
    (await call(`invoke/${handler}`, 'POST')).json() as Promise<Invocation>

  beforeAll(async () => {
    // A second scheduled invocation would give each relay another process and replace the one that a test kills.
    const onePass = { periods: { relay: 3600 }, config: { relay: { passSeconds: 840 } } }
    stack = await startLocalStack({ port: 0, relays: 2, ...onePass, log: (line) => lines.push(line) })
    clients = outboxClients(stack.description)
  })
  afterEach(() => stack.faults.clear())
  afterAll(async () => {
    clients.destroy()
    await stack.stop()
  })

  it("does not grant UPDATE on outbox.queue to the Lambda functions' database users", async () => {
    const client = new pg.Client(stack.description.databaseUrl)
    await client.connect()
    const users = await client.query<{ usename: string; writes: boolean }>(
      "SELECT rolname AS usename, has_table_privilege(rolname, 'outbox.queue', 'UPDATE') AS writes FROM pg_roles WHERE rolname LIKE 'local_%' ORDER BY 1",
    )
    await client.end()

    expect(users.rows).toEqual(
      ['canary', 'cleanup', 'monitor', 'relay'].map((name) => ({ usename: `local_${name}`, writes: false })),
    )
  })

  it('reports an event for an unknown destination as pending while delivering other events', async () => {
    await clients.insert('LostNews', '{"n":1}', 'nowhere')
    await clients.insert('QueueNews', '{"n":2}', 'queue')
    expect((await clients.take('queue', 1))[0]).toContain('"data":{"n":2}')

    // A received event might not be settled yet.
    await expect.poll(async () => sumLocalBacklog(await stack.state())).toEqual({ due: 1, failed: 0 })
    const { backlog } = await stack.state()
    const nowhere = { destination: 'nowhere', configured: false, due: 1, ageSeconds: expect.any(Number) as number }
    expect(backlog.filter(({ due }) => due > 0)).toEqual([expect.objectContaining(nowhere)])

    await clients.execute("DELETE FROM outbox.queue WHERE destination = 'nowhere'")
  })

  it('runs a handler on POST /_local/invoke and returns its result and logs', async () => {
    const monitor = await invoke('monitor')
    expect(monitor.error).toBeNull()
    expect(monitor.result).toMatchObject(
      ['bus', 'fifo', 'queue', 'topic'].map((destination) => ({ destination, due: 0 })),
    )
    expect(monitor.logs.some((line) => line.includes('"BacklogAge"') && line.includes('CloudWatchMetrics'))).toBe(true)

    expect((await invoke('cleanup')).result).toMatchObject({ deleted: 0 })
    expect((await invoke('migrate')).result).toMatchObject({ installation: 'local' })
    expect((await invoke('relay')).error).toBeNull()
    expect(lines.some((line) => line.startsWith('monitor {'))).toBe(true)
  })

  it('keeps delivering when a relay is killed or frozen', async () => {
    const [first, second] = (await stack.state()).relays
    expect(stack.signalRelay(first!.pid, 'SIGKILL')).toBe('sent')
    await expect.poll(() => isAlive(first!.pid)).toBe(false)
    expect((await stack.state()).relays.map(({ name }) => name)).toEqual([second!.name])
    expect(stack.signalRelay(first!.pid, 'SIGKILL')).toBe('gone')

    await clients.insert('AfterKill', '{"n":3}', 'queue')
    await clients.take('queue', 1)

    const restartedRelay = stack.invokeRelay(first!.name)
    await expect.poll(async () => (await stack.state()).relays.length).toBe(2)

    stack.signalRelay(second!.pid, 'SIGSTOP')
    await clients.insert('WhileFrozen', '{"n":4}', 'queue')
    await clients.take('queue', 1)
    stack.signalRelay(second!.pid, 'SIGCONT')

    expect(() => stack.invokeRelay('relay-9')).toThrow(
      'relay "relay-9" does not exist. Available relays: relay-1, relay-2',
    )
    void restartedRelay
  })

  it.each<[string, string, string, string | undefined, number, string]>([
    ['400 for fault rules that are not JSON', 'PUT', 'faults', '{', 400, 'the body is not JSON'],
    [
      '400 for an array instead of a fault settings object',
      'PUT',
      'faults',
      '[]',
      400,
      'the body is []: Invalid input: expected object, received array',
    ],
    [
      '400 for a fault rule for an unknown service',
      'PUT',
      'faults',
      '{"rules":[{"service":"s3","fault":{"kind":"reset"}}]}',
      400,
      'rules[0].service is "s3": Invalid option: expected one of "sqs"|"sns"|"events"|"rds-data"|"secretsmanager"',
    ],
    [
      '400 for a fault rate above 1',
      'PUT',
      'faults',
      '{"rules":[{"service":"sqs","fault":{"kind":"reset"},"rate":2}]}',
      400,
      'rules[0].rate is 2: Too big',
    ],
    [
      '400 for an unknown kind of fault',
      'PUT',
      'faults',
      '{"rules":[{"service":"sqs","fault":{"kind":"boom"}}]}',
      400,
      "rules[0].fault.kind is \"boom\": Invalid discriminator value. Expected 'error' | 'throttle'",
    ],
    [
      '400 for a latency fault without a duration',
      'PUT',
      'faults',
      '{"rules":[{"service":"sqs","fault":{"kind":"latency"}}]}',
      400,
      'rules[0].fault.ms is absent',
    ],
    [
      '400 for a misspelled fault setting',
      'PUT',
      'faults',
      '{"rulez":[],"rules":[]}',
      400,
      'rulez is []: Unrecognized key',
    ],
    [
      '400 for an invocation of an unknown handler',
      'POST',
      'invoke/doctor',
      undefined,
      400,
      'handler is "doctor", but must be one of: relay, cleanup, monitor, migrate',
    ],
    ['400 for an invocation whose body is not JSON', 'POST', 'invoke/monitor', 'x', 400, 'the body is not JSON'],
    ['404 for an unknown route', 'GET', 'stat', undefined, 404, 'GET /_local/stat does not exist; available routes:'],
  ])('returns HTTP %s', async (_, method, path, body, status, error) => {
    const response = await call(path, method, body)

    expect(response.status).toBe(status)
    expect(((await response.json()) as { error: string }).error).toContain(error)
  })

  it('sets, returns and clears fault injection rules at /_local/faults', async () => {
    const rule = {
      service: 'sqs',
      operation: 'SendMessageBatch',
      rate: 0.5,
      times: 5,
      match: 'x',
      fault: { kind: 'throttle' },
    }
    const expectedFaults = { seed: 9, rules: [{ ...rule, hits: 0 }] }

    expect(await (await call('faults', 'PUT', JSON.stringify({ seed: 9, rules: [rule] }))).json()).toEqual(
      expectedFaults,
    )
    expect(await (await call('faults')).json()).toEqual(expectedFaults)
    expect(await (await call('faults', 'DELETE')).json()).toEqual({ seed: 9, rules: [] })
  })
})

describe('a local stack with custom options', () => {
  const directory = createSuiteFolder()
  afterAll(() => discardLocalProcesses())
  const baseOptions = { port: 0, relays: 0 } as const

  it("uses the destinations, routes and source from a deployment's configuration", async () => {
    const file = join(directory, 'outbox.json')
    const deployedConfig = JSON.parse(await readFile('examples/config/existing-cluster.json', 'utf8')) as Record<
      string,
      object
    >
    const mail = { type: 'sqs', create: { order: 'fifo' }, format: 'raw' }
    const routes = [{ eventType: 'Mail*', to: 'mail' }, ...(deployedConfig['routes'] as object[])]
    await writeFile(
      file,
      JSON.stringify({ ...deployedConfig, destinations: { ...deployedConfig['destinations'], mail }, routes }),
    )

    const stack = await startLocalStack({ ...baseOptions, config: file })
    const clients = outboxClients(stack.description)
    try {
      expect(stack.description.eventBusName).toBe('orders')
      const { endpoint } = stack.description
      expect(stack.description.queues).toEqual({
        billing: `${endpoint}/000000000000/billing`,
        shipping: `${endpoint}/000000000000/shipping.fifo`,
        mail: `${endpoint}/000000000000/mail.fifo`,
        'bus-target': `${endpoint}/000000000000/bus-target`,
      })

      await clients.insert('MailWritten', '{"to":"x"}')
      await clients.insert('InvoiceSent', '{"n":1}')
      await clients.insert('OrderCreated', '{"n":2}', 'billing')
      await stack.invoke('relay')

      expect(await clients.take('mail', 1)).toEqual(['{"to":"x"}'])
      expect((await clients.take('bus-target', 1))[0]).toContain('"source":"orders"')
      expect(await clients.take('billing', 2)).toHaveLength(2)
    } finally {
      clients.destroy()
      await stack.stop()
    }
  })

  it('keeps the database across restarts with --data, even after every process is killed', async () => {
    const data = join(directory, 'data')
    const first = await startLocalProcess('--relays', '1', '--data', data)
    const firstClients = outboxClients(first.description)
    await firstClients.insert('Kept', '{"n":1}', 'nowhere')
    await firstClients.insert('Delivered', '{"n":2}', 'queue')

    // Ensure that the relay is running when the stack is killed.
    await firstClients.take('queue', 1)
    firstClients.destroy()
    const countDueEvents = async () =>
      sumLocalBacklog((await (await fetch(`${first.description.endpoint}/_local/state`)).json()) as LocalState).due
    await expect.poll(countDueEvents).toBe(1)

    // Include the database server and the shell that would otherwise shut it down.
    for (const { pid } of [...listDescendants(first.pid), first]) {
      try {
        process.kill(pid, 'SIGKILL')
      } catch (error) {
        // The server's children exit automatically when it's killed.
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') {
          throw error
        }
      }
    }

    const second = await startLocalProcess('--relays', '0', '--data', data)
    const secondClients = outboxClients(second.description)
    const { records } = await secondClients.execute('SELECT event_type FROM outbox.status WHERE status <> :delivered', {
      delivered: 'delivered',
    })
    expect(records).toEqual([[{ stringValue: 'Kept' }]])

    secondClients.destroy()
    expect(await second.end('SIGTERM')).toEqual({ code: 0, signal: null })
    expect(await second.leftovers()).toEqual([])
  })
})
