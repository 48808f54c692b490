import pg from 'pg'
import { afterAll } from 'vitest'
import { startLocalStack, type LocalStack, type LocalStackOptions } from '../../../src/local/stack.js'
import { outboxClients, type OutboxClients } from './outbox-clients.js'

export interface TestStack {
  readonly stack: LocalStack
  readonly clients: OutboxClients
  /** The stack's log lines so far. */
  readonly lines: string[]
  /** Opens a connection to the stack's PostgreSQL server that closes before the stack stops. */
  readonly connect: () => Promise<pg.Client>
}

/** Starts a local stack on a free port and stops it after the file's last test. Call it at the top level. */
export async function startTestStack(options: LocalStackOptions): Promise<TestStack> {
  const lines: string[] = []
  // On a slow machine, a scheduled monitor run would add calls and log lines in the middle of a test.
  const periods = { monitor: 3600, ...options.periods }
  const stack = await startLocalStack({ port: 0, log: (line) => lines.push(line), ...options, periods })
  const clients = outboxClients(stack.description)
  afterAll(async () => {
    clients.destroy()
    await stack.stop()
  })
  const connect = async (): Promise<pg.Client> => {
    const client = new pg.Client(stack.description.databaseUrl)
    await client.connect()
    afterAll(() => client.end())
    return client
  }
  return { stack, clients, lines, connect }
}
