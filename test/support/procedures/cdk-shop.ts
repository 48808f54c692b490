// Deploys the consumers of a CDK app to the shop. The routes and the queues' identities come from the real construct.
import { Duration, Stack } from 'aws-cdk-lib'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { expect } from 'vitest'
import { OutboxRelay } from '../../../lib/index.js'
import { listRouteDestinations } from '../../../src/core/model/route.js'
import { createTestFolder } from '../commands/temporary-folder.js'
import { createApp } from '../deployment/cdk-app.js'
import { Consumer, type Handlers } from './consumer.js'
import type { Shop, ShopEvent } from './shop.js'
import type { Targets } from './targets.js'

interface ConsumerProps {
  readonly events: readonly string[]
  /** The types that the function has handlers for. The default is `events`. */
  readonly handlers?: readonly string[]
  readonly order?: 'fifo' | 'standard'
  /** Whether the queue is also the destination `<name>-replay`. */
  readonly hasReplayDestination?: boolean
}

type Queue = Awaited<ReturnType<Targets['plainQueue']>>

/** The app's own routes. Other types have no route. */
const ROUTES = {
  'Order*': ['bus', 'ordered', 'archive'],
  'Price*': ['bus', 'archive'],
  'Invoice*': ['billing', 'archive'],
  'Payment*': ['billing', 'archive'],
}

/** The consumers behind `ROUTES`, which no change may affect. */
export function listBystanders({ type, destination, consumers }: ShopEvent): readonly string[] {
  if (destination !== undefined) {
    return consumers
  }
  if (type.startsWith('Order')) {
    // The shop's first events took its original routes.
    return [...consumers.filter((name) => name === 'orders' || name === 'shipping'), 'stock', 'mail', 'archive']
  }
  if (type.startsWith('Price')) {
    return [...consumers.filter((name) => name === 'orders'), 'stock', 'archive']
  }
  return /^(Invoice|Payment)/.test(type) ? ['billing', 'archive'] : []
}

/**
 * Imitates CloudFormation. Traffic continues between the migration, the relay's update and the functions' updates,
 * and a queue is retained without a reader when its construct path leaves the app.
 */
export class CdkShop {
  outboxId = 'Outbox'
  /** The index of the first event that took the last deployment's routes. */
  deployedAt = 0
  /** Whether the consumers' roles can access their tables. */
  isGranted = true
  #consumers: Record<string, ConsumerProps> = {}
  #destinationNames: string[] = []
  #queuesByPath = new Map<string, Queue>()
  #queuesByConsumer = new Map<string, Queue>()
  #retainedQueues: Queue[] = []
  #queueCount = 0
  readonly #folder = createTestFolder()

  constructor(private readonly shop: Shop) {}

  /** Deploys an app with exactly these consumers. */
  async deploy(consumers: Record<string, ConsumerProps>): Promise<void> {
    const { routes, queuePaths } = this.#buildApp(consumers)
    const queues = await this.#deployQueues(queuePaths)

    const destinations: Record<string, object> = {}
    for (const [name, { destination }] of queues) {
      destinations[name] = destination
      if (consumers[name]!.hasReplayDestination === true) {
        destinations[`${name}-replay`] = destination
      }
    }
    const removedDestinations = Object.fromEntries(this.#destinationNames.map((name) => [name, undefined]))
    this.#destinationNames = Object.keys(destinations)

    this.deployedAt = this.shop.committed.length
    this.shop.afterMigration = () => this.shop.work()
    await this.shop.replaceRoutes(routes, { ...removedDestinations, ...destinations })
    await this.shop.work()

    this.#consumers = consumers
    this.#queuesByConsumer = queues
    this.#deployFunctions()
  }

  grant(): void {
    this.isGranted = true
    this.#deployFunctions()
  }

  /** Removes some messages from a consumer's current queue. */
  async take(name: string) {
    return (await this.#queuesByConsumer.get(name)?.take()) ?? []
  }

  /** Checks that the steps left no message behind, which would trigger a retained alarm. */
  async expectEmptyRetainedQueues(): Promise<void> {
    expect(this.#retainedQueues).not.toEqual([])
    for (const queue of this.#retainedQueues) {
      expect(await queue.take()).toEqual([])
    }
  }

  #buildApp(consumers: Record<string, ConsumerProps>) {
    const stack = new Stack(createApp(this.#folder), 'Shop')
    const clusterArn = 'arn:aws:rds:eu-central-1:111122223333:cluster:shop'
    const names = new Set(Object.values(ROUTES).flat())
    const outbox = new OutboxRelay(stack, this.outboxId, {
      installation: 'shop',
      cluster: { clusterArn, secret: new Secret(stack, 'Master'), database: 'shop' },
      // Only the names matter because the shop has its own targets.
      destinations: Object.fromEntries([...names].map((name) => [name, new EventBus(stack, name)])),
      routes: Object.entries(ROUTES).map(([eventType, to]) => ({ eventType, to })),
    })

    const queuePaths = new Map<string, string>()
    for (const [name, { events, order = 'fifo', hasReplayDestination }] of Object.entries(consumers)) {
      const handler = new LambdaFunction(stack, `Handler-${name}`, {
        runtime: Runtime.NODEJS_26_X,
        handler: 'index.handler',
        code: Code.fromInline('//'),
        timeout: Duration.seconds(30),
      })
      const { queue } = outbox.addConsumer(name, { handler, events, order, inbox: true })
      if (hasReplayDestination === true) {
        outbox.addDestination(`${name}-replay`, queue)
      }
      queuePaths.set(name, `${queue.node.path}${queue.fifo ? '.fifo' : ''}`)
    }

    const routes = outbox.localConfig.routes!.map((route) => [route.eventType, listRouteDestinations(route)] as const)
    return { routes: Object.fromEntries(routes), queuePaths }
  }

  /** Returns each consumer's queue. */
  async #deployQueues(queuePaths: ReadonlyMap<string, string>): Promise<Map<string, Queue>> {
    const previousQueues = this.#queuesByPath
    this.#queuesByPath = new Map()
    for (const path of queuePaths.values()) {
      const newName = `queue-${this.#queueCount++}${path.endsWith('.fifo') ? '.fifo' : ''}`
      this.#queuesByPath.set(path, previousQueues.get(path) ?? (await this.shop.targets.plainQueue(newName)))
    }

    for (const [path, queue] of previousQueues) {
      if (!this.#queuesByPath.has(path)) {
        this.#retainedQueues.push(queue)
      }
    }
    return new Map([...queuePaths].map(([name, path]) => [name, this.#queuesByPath.get(path)!]))
  }

  #deployFunctions(): void {
    const action = this.isGranted ? 'apply' : 'throw'
    for (const [name, { events, handlers = events }] of Object.entries(this.#consumers)) {
      const { consumers } = this.shop.targets
      consumers[name] ??= new Consumer(name, true, this.shop.database, () => this.take(name))
      // An inbox needs at least one handler.
      const types = [...handlers, 'ShopClosed']
      consumers[name].handlers = Object.fromEntries(types.map((type) => [type, action])) satisfies Handlers
    }
  }
}
