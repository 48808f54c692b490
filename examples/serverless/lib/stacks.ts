import { App } from 'aws-cdk-lib'
import { ShopStack } from './shop-stack.js'
import { WarehouseStack } from './warehouse-stack.js'

export function addStacks(app: App) {
  const shop = new ShopStack(app, 'Shop')
  const warehouse = new WarehouseStack(app, 'Warehouse', shop.outbox)
  return { shop, warehouse }
}

/** Defines the stacks without bundling their functions, for tests and local runs. */
export function defineStacks() {
  return addStacks(new App({ context: { 'aws:cdk:bundling-stacks': [], 'aws:cdk:disable-asset-staging': true } }))
}
