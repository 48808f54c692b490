import { App } from 'aws-cdk-lib'
import { ShopStack } from '../lib/shop-stack.js'

const app = new App()
new ShopStack(app, 'Shop', { alarmEmail: app.node.tryGetContext('alarmEmail') as string | undefined })
