// Follows the section of docs/guide/sqs-and-sns.md that replaces a `sendMessage`, with the page's own code.
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { compileFunction } from 'node:vm'
import { Stack } from 'aws-cdk-lib'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import { Vpc } from 'aws-cdk-lib/aws-ec2'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { AuroraPostgresEngineVersion, ClusterInstance, DatabaseCluster, DatabaseClusterEngine } from 'aws-cdk-lib/aws-rds'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { afterAll, expect, test } from 'vitest'
import * as constructs from '../../lib/index.js'
import { createApp } from '../support/deployment/cdk-app.js'
import { readSections } from '../support/procedures/manual.js'

const section = readSections().get('guide/sqs-and-sns.md#Replace a `sendMessage`')!
const blocks = [...section.matchAll(/```\w+\n([^]*?)```/g)].map(([, code]) => code)
const [sendMessage = '', stackCode = '', grants = '', serviceCode = '', testCode = ''] = blocks

const folder = mkdtempSync(path.join(tmpdir(), 'outbox-send-message-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Returns a stack with the service and its queue, to which `code` has been added. */
function shopWith(code: string): Stack {
  const stack = new Stack(createApp(mkdtempSync(path.join(folder, 'assembly-'))), 'Shop')
  const given = {
    ...constructs,
    cluster: new DatabaseCluster(stack, 'Cluster', {
      engine: DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.VER_16_8 }),
      writer: ClusterInstance.serverlessV2('Writer'),
      vpc: new Vpc(stack, 'Vpc'),
      defaultDatabaseName: 'shop',
      enableDataApi: true,
    }),
    queue: new Queue(stack, 'Shipping'),
    deadLetters: new Queue(stack, 'DeadLetters'),
    orderService: new LambdaFunction(stack, 'Orders', {
      runtime: Runtime.NODEJS_24_X,
      handler: 'a.b',
      code: Code.fromInline('0'),
    }),
  }
  compileFunction(code.replace(/^\s*import .*$/m, ''), Object.keys(given)).apply(stack, Object.values(given))
  return stack
}

test('the stack keeps its queue and its format, gets no warning, and tells somebody when the consumer stops', () => {
  const stack = shopWith(stackCode)
  const template = Template.fromStack(stack)

  expect(template.toJSON().Resources).toMatchObject(Template.fromStack(shopWith('')).findResources('AWS::SQS::Queue'))
  expect(JSON.stringify(template.findResources('AWS::Lambda::Function'))).toContain(String.raw`\"format\":\"raw\"`)
  expect(Annotations.fromStack(stack).findWarning('*', Match.anyValue())).toEqual([])
  const [subscription] = Object.values(template.findResources('AWS::SNS::Subscription', { Properties: { Protocol: 'email' } }))
  template.hasResourceProperties('AWS::CloudWatch::Alarm', {
    MetricName: 'ApproximateAgeOfOldestMessage',
    Dimensions: [{ Name: 'QueueName', Value: { 'Fn::GetAtt': [Match.stringLikeRegexp('^Shipping'), 'QueueName'] } }],
    AlarmActions: [(subscription!['Properties'] as { TopicArn: unknown }).TopicArn],
  })
})

test("the page's test passes with only the page's grants, and the event's body is that of the old message", async () => {
  const asService = `
    const role = 'shop_orders', secretArn = await stack.createUser({ role })
    for (const sql of ${JSON.stringify(grants.split(';').slice(0, -1))}) await createDataApiDatabase().execute({ sql, repeatable: true })
    process.env.OUTBOX_SECRET_ARN = secretArn
  `
  const comparison = `
    test('both ways send the same body', async () => {
      const { SQSClient, SendMessageCommand } = await import('@aws-sdk/client-sqs')
      const sqs = new SQSClient(), QueueUrl = process.env.QUEUE_URL_SHIPPING, order = { id: 43, sku: 'Bücher "A" 📚', prices: [19.9] }
      ${sendMessage}
      await placeOrder(order)
      await stack.invoke('relay')
      const [old, event] = (await stack.receive('shipping')).Records
      assert.equal(event.body, old.body)
    })
  `
  expect(testCode).toContain('\nconst { placeOrder }')
  mkdirSync(path.join(folder, 'node_modules'))
  symlinkSync(process.cwd(), path.join(folder, 'node_modules/aurora-outbox-relay'))
  symlinkSync(path.resolve('node_modules/@aws-sdk'), path.join(folder, 'node_modules/@aws-sdk'))
  writeFileSync(path.join(folder, 'package.json'), '{ "type": "module" }')
  writeFileSync(path.join(folder, 'orders.js'), serviceCode)
  writeFileSync(path.join(folder, 'orders.test.js'), testCode.replace('\nconst { placeOrder }', `\n${asService}$&`) + comparison)

  const { stdout } = await promisify(execFile)(process.execPath, ['--test', '--test-reporter=tap'], { cwd: folder })

  expect(stdout).toMatch(/^# pass 2\n# fail 0$/m)
})
