import { App } from 'aws-cdk-lib'
import { ShopStack } from '../lib/shop-stack.js'
import { WarehouseStack } from '../lib/warehouse-stack.js'

const app = new App()
new WarehouseStack(app, 'Warehouse', new ShopStack(app, 'Shop'))
