// Follows docs/operate/remove.md on the tutorial's two stacks and compares the templates of consecutive deployments.
// Their consumers are moved to the bus first because a consumer from addConsumer is removed with the outbox.
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { App, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { afterAll, describe, expect, it, vi } from 'vitest'
import { createTmpdir } from '../support/commands/leftovers.js'
import { createApp } from '../support/deployment/cdk-app.js'
import type { Resource } from './synthesis.js'

vi.mock('aurora-outbox-relay/cdk', () => import('../../lib/index.js'))
vi.mock('aurora-outbox-relay/data-api', () => import('../../src/client/drivers/data-api.js'))

interface StackTemplate {
  readonly Resources: Readonly<Record<string, Resource>>
  readonly Outputs: Readonly<Record<string, { readonly Export?: { readonly Name: string } }>>
}

type StackName = 'shop' | 'warehouse'
type Deployment = Readonly<Record<StackName, StackTemplate>>
type Edit = readonly [stack: StackName, search: string | RegExp, replacement: string]
type StackClass = new (app: App, id: string, shop?: Stack) => Stack

const EXAMPLE = 'examples/serverless'
const { context } = JSON.parse(readFileSync(`${EXAMPLE}/cdk.json`, 'utf8')) as { context: object }

const temporary = await createTmpdir()
afterAll(() => temporary.remove())
symlinkSync(path.resolve('node_modules'), path.join(temporary.directory, 'node_modules'))

/** Synthesizes an edited copy of the tutorial's stacks. */
async function synthesize(name: string, edits: readonly Edit[]): Promise<Deployment> {
  const folder = path.join(temporary.directory, name)
  cpSync(`${EXAMPLE}/lib`, folder, { recursive: true })

  for (const stack of ['shop', 'warehouse']) {
    const file = `${folder}/${stack}-stack.ts`
    let source = readFileSync(file, 'utf8')
    for (const [, search, replacement] of edits.filter(([target]) => target === stack)) {
      expect(source).toMatch(search)
      source = source.replace(search, replacement)
    }

    // Share the original handlers so that asset hashes are the same in every copy.
    writeFileSync(file, source.replaceAll(" from '.", ` from '${path.resolve(EXAMPLE)}/lib/.`))
  }

  const { ShopStack } = (await import(`${folder}/shop-stack.ts`)) as { ShopStack: StackClass }
  const { WarehouseStack } = (await import(`${folder}/warehouse-stack.ts`)) as { WarehouseStack: StackClass }
  const app = createApp(`${folder}/cdk.out`, { ...context, 'aws:cdk:bundling-stacks': [] })
  const shop = new ShopStack(app, 'Shop')
  const warehouse = new WarehouseStack(app, 'Warehouse', shop)

  return {
    shop: Template.fromStack(shop).toJSON() as StackTemplate,
    warehouse: Template.fromStack(warehouse).toJSON() as StackTemplate,
  }
}

/** The shop is deployed first, so it must still export everything that the previous warehouse imports. */
function findBrokenImports(before: Deployment, after: Deployment): readonly (string | undefined)[] {
  const matches = JSON.stringify(before.warehouse).matchAll(/"Fn::ImportValue":"([^"]+)"/g)
  const importNames = new Set(Array.from(matches, ([, name]) => name))
  const exportNames = new Set(Object.values(after.shop.Outputs).map((output) => output.Export?.Name))

  return [...importNames].filter((name) => !exportNames.has(name))
}

/** Returns the properties of each resource outside the `Outbox` construct, by logical ID. */
function getAppResources({ Resources }: StackTemplate): Readonly<Record<string, unknown>> {
  const entries = Object.entries(Resources).filter(([id]) => !id.startsWith('Outbox'))
  return Object.fromEntries(entries.map(([id, { Properties }]) => [id, Properties]))
}

const guide = readFileSync('docs/operate/refactor-a-stack.md', 'utf8')
const [, exportStatement = ''] = /`(this\.exportValue\(outbox\..*?)`/.exec(guide) ?? []

const useConsumerQueue: readonly Edit[] = [
  ['shop', 'readonly outbox =', "readonly bus = new EventBus(this, 'Bus')\n$&"],
  ['shop', "bus: new EventBus(this, 'Bus')", 'bus: this.bus'],
  ['shop', /outbox\.addConsumer.*/, ''],
  ['warehouse', 'import type { OutboxRelay }', 'import { ConsumerQueue }'],
  ['warehouse', 'outbox: OutboxRelay', '{ bus, outbox: { alarmTopic } }'],
  [
    'warehouse',
    /outbox\.addConsumer.*/,
    "new ConsumerQueue(this, 'PicksQueue', { from: bus, events: [orderPlaced], handler: picks, alarmTopic })",
  ],
]
const useOwnTopic: readonly Edit[] = [
  ['shop', 'readonly bus =', "readonly alarmTopic = new Topic(this, 'Alarms')\n$&"],
  ['shop', /^/, "import { Topic } from 'aws-cdk-lib/aws-sns'\n"],
  ['shop', 'const { alarmTopic } = outbox', 'const { alarmTopic } = this'],
  ['warehouse', 'outbox: { alarmTopic }', 'alarmTopic'],
]
const keepExport: Edit = ['shop', 'const { alarmTopic } = this', `$&\n${exportStatement}`]
const deleteConstruct: readonly Edit[] = [
  ['shop', /readonly outbox = new OutboxRelay[^]*?\n {2}\}\)/, ''],
  ['shop', '{ cluster, outbox }', '{ cluster }'],
  ['shop', '[migrate, outbox]', '[migrate]'],
]

const original = await synthesize('original', useConsumerQueue)
const prepared = await synthesize('prepared', [...useConsumerQueue, ...useOwnTopic, keepExport])
const removed = await synthesize('removed', [...useConsumerQueue, ...useOwnTopic, ...deleteConstruct])

describe("removing the outbox from the tutorial's app", () => {
  it.each(['shop', 'warehouse'] as const)(
    'deletes nothing from the %s stack when the consumers switch to their own alarm topic',
    (stack) => {
      const originalIds = Object.keys(original[stack].Resources)

      expect(Object.keys(prepared[stack].Resources)).toEqual(expect.arrayContaining(originalIds))
    },
  )

  it("deletes only the outbox's resources and leaves the others unchanged", () => {
    const appResources = getAppResources(prepared.shop)

    expect(new Set(Object.keys(removed.shop.Resources))).toEqual(new Set(Object.keys(appResources)))
    expect(getAppResources(removed.shop)).toEqual(appResources)
    expect(removed.warehouse).toEqual(prepared.warehouse)
  })

  it("never removes a CloudFormation export that the consumer's stack still imports", () => {
    expect(findBrokenImports(original, prepared)).toEqual([])
    expect(findBrokenImports(prepared, removed)).toEqual([])
  })

  it('breaks a cross-stack import unless the consumers switch to their own alarm topic first', () => {
    expect(findBrokenImports(original, removed)).toEqual([expect.stringMatching(/Outbox.*Topic/)])
  })
})
