import { execFile, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'
import { GetQueueAttributesCommand } from '@aws-sdk/client-sqs'
import pg from 'pg'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { LocalState } from '../../src/local/stack.js'
import { discardLocalProcesses, startLocalProcess, type LocalProcess } from '../support/local-stack/local-process.js'
import { sumLocalBacklog, outboxClients, type OutboxClients } from '../support/local-stack/outbox-clients.js'

let local: LocalProcess
let clients: OutboxClients

beforeAll(async () => {
  local = await startLocalProcess('--relays', '2')
  clients = outboxClients(local.description)
})
afterAll(async () => {
  clients.destroy()
  await discardLocalProcesses()
})

describe('outbox local, with the AWS SDK as its client', () => {
  it('prints one line on stdout when it is ready, with everything a client needs', () => {
    const { description } = local
    expect(local.stdout().trim().split('\n')).toHaveLength(1)
    expect(Object.keys(description)).toEqual([
      ...[
        'ready',
        'pid',
        'endpoint',
        'region',
        'resourceArn',
        'secretArn',
        'database',
        'schema',
        'databaseUrl',
        'relayFunctionName',
        'eventBusName',
        'queues',
        'topics',
      ],
    ])

    expect(description.endpoint).toMatch(/^http:\/\/127\.0\.0\.1:\d+$/)
    expect(description).toMatchObject({ ready: true, region: 'us-east-1', database: 'outbox', eventBusName: 'bus' })
    expect(Object.keys(description.queues)).toEqual(['queue', 'fifo', 'bus-target', 'topic-subscriber'])
    expect(Object.keys(description.topics)).toEqual(['topic'])
    for (const url of Object.values(description.queues)) {
      expect(url).toMatch(`${description.endpoint}/000000000000/`)
    }
  })

  it('delivers a minimal event to the bus target with its payload unchanged', async () => {
    const payload = '{"orderId": 9007199254740993, "text": "ß 😀", "a": 1, "a": 2.10}'
    await clients.insert('OrderCreated', payload)

    const [body] = await clients.take('bus-target', 1)
    const envelope = JSON.parse(body!) as { detail: Record<string, unknown>; 'detail-type': string; source: string }

    expect(envelope).toMatchObject({ 'detail-type': 'OrderCreated', source: 'local' })
    expect(envelope.detail).toMatchObject({
      specversion: '1.0',
      type: 'OrderCreated',
      datacontenttype: 'application/json',
    })
    expect(body).toContain(`"data":${payload}`)
  })

  it('delivers to the standard or FIFO queue that the event specifies', async () => {
    await clients.insert('OrderCreated', '{"n":1}', 'queue')
    await clients.insert('OrderCreated', '{"n":2}', 'fifo')

    expect((await clients.take('queue', 1))[0]).toContain('"data":{"n":1}')
    expect((await clients.take('fifo', 1))[0]).toContain('"data":{"n":2}')
  })

  it('reports both relays and the API call counts at /_local/state', async () => {
    const fetchState = async () =>
      (await (await fetch(`${local.description.endpoint}/_local/state`)).json()) as LocalState
    // A message can arrive before the relay records its delivery.
    await expect.poll(async () => sumLocalBacklog(await fetchState())).toEqual({ due: 0, failed: 0 })

    const state = await fetchState()
    expect(new Set(state.relays.map(({ name }) => name))).toEqual(new Set(['relay-1', 'relay-2']))
    expect(new Set(state.relays.map(({ pid }) => pid)).size).toBeGreaterThanOrEqual(2)
    expect(state.calls).toMatchObject({
      'rds-data.ExecuteStatement': expect.any(Number) as number,
      'sqs.ReceiveMessage': expect.any(Number) as number,
      'events.PutEvents': expect.any(Number) as number,
    })
  })

  it('delivers a duplicate message that the count-orders.mjs example counts only once', async () => {
    const { endpoint, region, databaseUrl, queues } = local.description
    const database = new pg.Client(databaseUrl)
    await database.connect()
    await database.query('CREATE TABLE customers (id int PRIMARY KEY, orders int NOT NULL)')
    await database.query('INSERT INTO customers VALUES (7, 0)')

    const rules = [{ service: 'sqs', operation: 'SendMessageBatch', times: 1, fault: { kind: 'drop-reply' } }]
    await fetch(`${endpoint}/_local/faults`, { method: 'PUT', body: JSON.stringify({ rules }) })
    await clients.insert('OrderCreated', '{"customerId": 7}', 'queue')

    const countDeletes = async () =>
      ((await (await fetch(`${endpoint}/_local/state`)).json()) as LocalState).calls['sqs.DeleteMessage'] ?? 0
    const before = await countDeletes()
    const consumer = spawn(process.execPath, ['examples/javascript/count-orders.mjs'], {
      env: {
        PATH: process.env['PATH'],
        AWS_ENDPOINT_URL: endpoint,
        AWS_REGION: region,
        AWS_ACCESS_KEY_ID: 'local',
        AWS_SECRET_ACCESS_KEY: 'local',
        QUEUE_URL: queues['queue'],
        DATABASE_URL: databaseUrl,
      },
    })

    try {
      await expect.poll(countDeletes).toBe(before + 2)
      expect((await database.query('SELECT orders FROM customers')).rows).toEqual([{ orders: 1 }])
    } finally {
      consumer.kill()
      await database.end()
    }
  })

  it('delivers the event from the getting started example', async () => {
    const program = 'examples/javascript/first-event.mjs'
    expect(readFileSync('docs/start/install.md', 'utf8')).toContain(`\nnode ${program}\n`)

    const { endpoint, region, resourceArn, secretArn, database, queues } = local.description
    const { stdout } = await promisify(execFile)(process.execPath, [program], {
      env: {
        PATH: process.env['PATH'],
        AWS_ENDPOINT_URL: endpoint,
        AWS_REGION: region,
        AWS_ACCESS_KEY_ID: 'local',
        AWS_SECRET_ACCESS_KEY: 'local',
        OUTBOX_CLUSTER_ARN: resourceArn,
        OUTBOX_SECRET_ARN: secretArn,
        OUTBOX_DATABASE: database,
      },
    })

    expect(stdout).toMatch(/data: {\s+orderId: '[\da-f-]{36}',\s+sku: 'book',\s+quantity: 2\s+}/)
    // The example must delete its message. Otherwise, a later run would print it instead of its own.
    const { Attributes } = await clients.sqs.send(
      new GetQueueAttributesCommand({ QueueUrl: queues['bus-target'], AttributeNames: ['All'] }),
    )
    expect(Attributes).toMatchObject({ ApproximateNumberOfMessages: '0', ApproximateNumberOfMessagesNotVisible: '0' })
  })

  it('exits with 0 on SIGINT and leaves no processes or files', async () => {
    expect((await local.children()).length).toBeGreaterThanOrEqual(3)
    expect(await local.end('SIGINT')).toEqual({ code: 0, signal: null })
    expect(await local.leftovers()).toEqual([])
  })
})
