// The CDK app that the account check deploys. The command passes its plan and the variant as context.
import { App } from 'aws-cdk-lib'
import type { Plan } from './plan.js'
import { createCheckStack, type Variant } from './template.js'

const app = new App()
const plan = JSON.parse(app.node.getContext('plan') as string) as Plan
createCheckStack(app, plan, app.node.getContext('variant') as Variant)
