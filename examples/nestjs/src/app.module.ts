import { Module } from '@nestjs/common'
import { TypeOrmModule } from '@nestjs/typeorm'
import { Order, Stock } from './entities'
import { OrdersService } from './orders.service'
import { RelayService } from './relay.service'
import { StockConsumer } from './stock.consumer'
import { StockPoller } from './stock.poller'

@Module({
  imports: [
    TypeOrmModule.forRootAsync({
      useFactory: () => ({ type: 'postgres', url: process.env.DATABASE_URL, entities: [Order, Stock] }),
    }),
  ],
  providers: [OrdersService, StockConsumer, StockPoller, RelayService],
})
export class AppModule {}
