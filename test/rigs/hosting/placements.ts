// Where a company puts an app.
import { type App, NestedStack, Stack, type StackProps, Stage } from 'aws-cdk-lib'
import { CodePipeline, CodePipelineSource, ShellStep } from 'aws-cdk-lib/pipelines'
import { Construct } from 'constructs'

/** The scopes for one deployment of an app. */
export interface Scopes {
  /** Contains the VPC, the cluster and the destinations. */
  readonly data: Construct
  readonly outbox: Construct
  /** Contains the services and their database user. */
  readonly service: Construct
}

interface Site {
  readonly app: App
  /** Creates a stack with the habit's props. */
  readonly addStack: (scope: Construct, id: string, props?: StackProps) => Stack
  /** Adds the app under test to the scopes. */
  readonly deploy: (scopes: Scopes) => void
}

export const env = { account: '111122223333', region: 'us-east-1' }
export const otherEnv = { ...env, account: '222233334444' }
export const chinaEnv = { ...env, region: 'cn-north-1' }

const together = (scope: Construct): Scopes => ({ data: scope, outbox: scope, service: scope })

const apart = (createScope: (id: string) => Construct): Scopes => ({
  data: createScope('Data'),
  outbox: createScope('Events'),
  service: createScope('Services'),
})

export const placements = {
  plain: ({ app, addStack, deploy }) => deploy(together(addStack(app, 'Shop', { env }))),

  agnostic: ({ app, addStack, deploy }) => deploy(together(addStack(app, 'Shop'))),

  china: ({ app, addStack, deploy }) => deploy(together(addStack(app, 'Shop', { env: chinaEnv }))),

  named: ({ app, addStack, deploy }) => deploy(together(addStack(app, 'ShopProd', { env, stackName: 'shop-prod' }))),

  stages({ app, addStack, deploy }) {
    deploy(together(addStack(new Stage(app, 'Prod', { env }), 'Shop')))
    deploy(together(addStack(new Stage(app, 'Dev', { env: otherEnv }), 'Shop')))
  },

  group({ app, addStack, deploy }) {
    const group = new Construct(new Stage(app, 'Prod', { env }), 'Backend')
    deploy(together(addStack(group, 'Shop')))
  },

  pipeline({ app, addStack, deploy }) {
    const stack = new Stack(app, 'Pipeline', { env: otherEnv })
    const stage = new Stage(stack, 'Prod', { env })
    deploy(together(addStack(stage, 'Shop')))

    const connectionArn = `arn:aws:codeconnections:${otherEnv.region}:${otherEnv.account}:connection/shop`
    const input = CodePipelineSource.connection('shop/shop', 'main', { connectionArn })
    const synth = new ShellStep('Synth', { input, commands: ['npx cdk synth'] })
    new CodePipeline(stack, 'Code', { crossAccountKeys: true, synth }).addStage(stage)
  },

  nested: ({ app, addStack, deploy }) => deploy(together(new NestedStack(addStack(app, 'Shop', { env }), 'Nested'))),

  nestedSiblings({ app, addStack, deploy }) {
    const parent = addStack(app, 'Shop', { env })
    deploy(apart((id) => new NestedStack(parent, id)))
  },

  stacks: ({ app, addStack, deploy }) => deploy(apart((id) => addStack(app, id, { env }))),

  agnosticStacks({ app, addStack, deploy }) {
    const stage = new Stage(app, 'Prod')
    deploy(apart((id) => addStack(stage, id)))
  },
} satisfies Record<string, (site: Site) => void>
