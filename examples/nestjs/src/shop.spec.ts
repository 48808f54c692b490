import { setTimeout as sleep } from 'node:timers/promises'
import { Test, type TestingModule } from '@nestjs/testing'
import { startLocalStack, type LocalStack } from 'aurora-outbox-relay/local'
import { DataSource } from 'typeorm'
import { AppModule } from './app.module'
import { Stock } from './entities'
import { Inbox1767225600000 } from './migrations/inbox'
import { OrdersService } from './orders.service'

let stack: LocalStack
let app: TestingModule

beforeAll(async () => {
  stack = await startLocalStack({ config: 'outbox.local.json', port: 0, relays: 0, inbox: 'off' })
  delete process.env.AWS_PROFILE
  Object.assign(process.env, stack.environment)

  app = await Test.createTestingModule({ imports: [AppModule] }).compile()
  const dataSource = app.get(DataSource)
  await dataSource.synchronize()
  await dataSource.transaction((manager) => new Inbox1767225600000().up(manager.queryRunner!))
  await app.init()
}, 60_000)

afterAll(async () => {
  await app.close()
  await stack.stop()
}, 60_000)

it('takes an order from the stock', async () => {
  const stock = app.get(DataSource).getRepository(Stock)
  await stock.insert({ sku: 'book', available: 100 })

  await app.get(OrdersService).place('book')
  for (let attempt = 0; attempt < 200 && (await stock.existsBy({ available: 100 })); attempt++) {
    await sleep(100)
  }

  expect(await stock.find()).toEqual([{ sku: 'book', available: 99 }])
}, 60_000)
