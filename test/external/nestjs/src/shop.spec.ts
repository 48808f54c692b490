import { Test, type TestingModule } from '@nestjs/testing'
import { TypeOrmModule } from '@nestjs/typeorm'
import { startLocalStack, type LocalStack } from 'aurora-outbox-relay/local'
import { DataSource } from 'typeorm'
import { Order, Stock } from './entities'
import { OrdersService } from './orders.service'
import { StockConsumer } from './stock.consumer'

let stack: LocalStack
let app: TestingModule

beforeAll(async () => {
  stack = await startLocalStack({ port: 0, relays: 0 })
  const url = stack.environment.DATABASE_URL
  app = await Test.createTestingModule({
    imports: [TypeOrmModule.forRoot({ type: 'postgres', url, entities: [Order, Stock], synchronize: true })],
    providers: [OrdersService, StockConsumer],
  }).compile()
}, 60_000)

afterAll(async () => {
  await app.close()
  await stack.stop()
})

it('takes an order from the stock once, although its event arrives twice', async () => {
  const stock = app.get(DataSource).getRepository(Stock)
  await stock.insert({ sku: 'book', available: 100 })

  await app.get(OrdersService).place('book')
  await stack.invoke('relay')
  const batch = await stack.receive('bus')
  await app.get(StockConsumer).handle(batch)
  await app.get(StockConsumer).handle(batch)

  expect(await stock.find()).toEqual([{ sku: 'book', available: 99 }])
}, 30_000)
