// Follows docs/guide/profiles.md using the tutorial application and a Drizzle service.
import { randomUUID } from 'node:crypto'
import { readFile, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { App, type Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { sql } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/aws-data-api/pg'
import { afterAll, expect, test, vi } from 'vitest'
import type { OutboxRelay } from '../../lib/index.js'
import { createDataApiDatabase, createRdsDataClient } from '../../src/client/drivers/data-api.js'
import { createOutbox, type NewEvent } from '../../src/client/drivers/drizzle.js'
import { startLocalConsumer, startLocalStack } from '../../src/local/index.js'
import { createTmpdir } from '../support/commands/leftovers.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { readCodeBlocks } from '../support/manual/code-blocks.js'

vi.mock('aurora-outbox-relay/cdk', () => import('../../lib/index.js'))
vi.mock('aurora-outbox-relay/data-api', () => import('../../src/client/drivers/data-api.js'))

interface Environment {
  Variables: {
    OUTBOX_PROFILE?: 'on-demand'
    OUTBOX_RING_AFTER_COMMIT?: string
    OUTBOX_RELAY_FUNCTION?: { Ref: string }
  }
}

type Shop = Stack & { readonly outbox: OutboxRelay }

const example = path.resolve('examples/serverless')
const tempDir = await createTmpdir()
afterAll(() => tempDir.remove())

/** Applies the guide's `diff` blocks to the tutorial stack and returns the result. */
async function createOnDemandShop(): Promise<Shop> {
  let source = await readFile(`${example}/lib/shop-stack.ts`, 'utf8')
  for (const diff of readCodeBlocks('docs/guide/profiles.md', 'diff')) {
    const before = diff.replaceAll(/^\+.*\n/gm, '').replaceAll(/^[ -]/gm, '')
    if (source.split(before).length !== 2) {
      throw new Error(`the tutorial's stack does not have this exactly once:\n${before}`)
    }
    source = source.replace(before, diff.replaceAll(/^-.*\n/gm, '').replaceAll(/^[ +]/gm, ''))
  }

  const file = path.join(tempDir.directory, 'shop-stack.ts')
  await symlink(path.resolve('node_modules'), path.join(tempDir.directory, 'node_modules'))
  await writeFile(file, source.replaceAll(" from '.", ` from '${example}/lib/.`))

  const { ShopStack } = (await import(file)) as { ShopStack: new (app: App, id: string) => Shop }
  const app = new App({ outdir: path.join(tempDir.directory, 'cdk.out'), context: { 'aws:cdk:bundling-stacks': [] } })
  return new ShopStack(app, 'Shop')
}

const shop = await createOnDemandShop()
const template = Template.fromStack(shop)
const functions = template.findResources('AWS::Lambda::Function') as Record<
  string,
  { Properties: { Environment: Environment } }
>

/** A logical ID ends with an eight-character hash. */
const getVariables = (id = '') =>
  Object.entries(functions).find(([name]) => [name, name.slice(0, -8)].includes(id))?.[1].Properties.Environment
    .Variables ?? {}
const relay = getVariables('Orders').OUTBOX_RELAY_FUNCTION
const profile = getVariables(relay?.Ref).OUTBOX_PROFILE

const DAY_SECONDS = 86_400
const stack = await startLocalStack({
  config: { ...shop.outbox.localConfig, relay: longTimeouts },
  port: 0,
  relays: 0,
  inbox: 'off',
  periods: { monitor: DAY_SECONDS, cleanup: DAY_SECONDS },
})
const { resourceArn, secretArn, database } = stack.description
for (const [name, value] of Object.entries(stack.environment)) {
  vi.stubEnv(name, value)
}

/** Loads a handler with the template's doorbell setting. Handlers read their environment at load time. */
async function load(id: string, file: string, secret: string) {
  vi.stubEnv('OUTBOX_SECRET_ARN', secret)
  vi.stubEnv('OUTBOX_RING_AFTER_COMMIT', getVariables(id).OUTBOX_RING_AFTER_COMMIT)
  return ((await import(`${example}/src/${file}`)) as { handler: (event?: object) => Promise<unknown> }).handler
}

const migrate = await load('Migrate', 'migration/handler.ts', secretArn)
await migrate()
const stock = await load('Stock', 'stock.ts', await stack.createUser({ role: 'shop_stock', inbox: true }))
const ordersSecret = await stack.createUser({ role: 'shop_orders' })
const orders = await load('Orders', 'orders.ts', ordersSecret)
const { orderPlaced } = (await import(`${example}/src/events.ts`)) as { orderPlaced: (order: object) => NewEvent }
const consumer = await startLocalConsumer({ name: 'stock', from: 'stock', handler: stock })

afterAll(async () => {
  await consumer.stop()
  await stack.stop()
})

const master = createDataApiDatabase({ resourceArn, secretArn, database })
const readAvailableStock = async () =>
  Number((await master.execute({ sql: 'SELECT * FROM stock', repeatable: true })).rows[0]?.['available'])
const simulateResume = (seconds: number) =>
  stack.faults.set({ rules: [{ service: 'rds-data', fault: { kind: 'resuming', seconds } }] })

test("the on-demand guide's stack has MinCapacity 0, the on-demand profile and a RelayFunction output", () => {
  template.hasResourceProperties('AWS::RDS::DBCluster', { ServerlessV2ScalingConfiguration: { MinCapacity: 0 } })
  expect(profile).toBe('on-demand')
  template.hasOutput('RelayFunction', { Value: relay })
})

test("the tutorial service's order is processed without a scheduled run while the cluster resumes", async () => {
  const before = await readAvailableStock()
  simulateResume(10)
  const request = { rawPath: `/orders/${randomUUID()}`, requestContext: { http: { method: 'PUT' } } }

  expect(await orders({ ...request, body: '{"sku": "book", "quantity": 2}' })).toMatchObject({ statusCode: 201 })
  await expect.poll(readAvailableStock, { timeout: 25_000, interval: 200 }).toBe(before - 2)
})

test("a Drizzle service's order is processed without a scheduled run while the cluster resumes", async () => {
  const before = await readAvailableStock()
  const countRings = async () => (await stack.state()).calls['lambda.Invoke'] ?? 0
  const ringsBefore = await countRings()
  const db = drizzle({ client: createRdsDataClient(), resourceArn, secretArn: ordersSecret, database })
  const order = { orderId: randomUUID(), sku: 'book', quantity: 3 }

  simulateResume(2)
  await db.transaction(async (tx) => {
    await tx.execute(sql`INSERT INTO orders (id, sku, quantity) VALUES (${order.orderId}::uuid, 'book', 3)`)
    await createOutbox().write(tx, [orderPlaced(order)])
  })

  // Check the invocation too, because a run scheduled by the previous test could also deliver the event.
  expect(await countRings()).toBeGreaterThan(ringsBefore)
  await expect.poll(readAvailableStock, { timeout: 25_000, interval: 200 }).toBe(before - 3)
})
