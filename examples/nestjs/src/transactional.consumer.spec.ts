import { ClsPluginTransactional } from '@nestjs-cls/transactional'
import { TransactionalAdapterTypeOrm } from '@nestjs-cls/transactional-adapter-typeorm'
import { Test, type TestingModule } from '@nestjs/testing'
import { TypeOrmModule } from '@nestjs/typeorm'
import { receivedEvent } from 'aurora-outbox-relay/testing'
import { ClsModule } from 'nestjs-cls'
import { DataSource } from 'typeorm'
import { Stock } from './entities'
import { INITIAL_STOCK, startShop, type Shop } from './support'
import { StockConsumer, StockService } from './transactional.consumer'

jest.setTimeout(120_000)

let shop: Shop
let app: TestingModule

beforeAll(async () => {
  shop = await startShop()
  const adapter = new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource })
  app = await Test.createTestingModule({
    imports: [
      TypeOrmModule.forRoot({ type: 'postgres', url: process.env.DATABASE_URL, entities: [Stock] }),
      ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ imports: [TypeOrmModule], adapter })] }),
    ],
    providers: [StockService, StockConsumer],
  }).compile()
})

afterAll(async () => {
  await app.close()
  await shop.stop()
})

it('applies a @Transactional() method once if the handler fails after calling it', async () => {
  const stock = app.get(StockService)
  const take = stock.take.bind(stock)
  jest.spyOn(stock, 'take').mockImplementationOnce(async (sku) => {
    await take(sku)
    throw new Error('fails once')
  })
  const { handle } = app.get(StockConsumer)
  const event = receivedEvent({ eventType: 'OrderPlaced', payload: { sku: 'book' } })

  await expect(handle(event)).rejects.toThrow('fails once')
  await handle(event)
  await handle(event)

  expect(await shop.countAvailable()).toBe(INITIAL_STOCK - 1)
  expect(await shop.countRows('outbox.events')).toBe(1)
})
