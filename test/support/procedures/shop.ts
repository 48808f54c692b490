// The installation that procedures run against. Traffic is driven by steps instead of time, so failures are
// reproducible.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { onTestFinished } from 'vitest'
import { longTimeouts } from '../commands/relay-process.js'
import { createTestFolder } from '../commands/temporary-folder.js'
import type { ShopDatabase } from './database.js'
import { type Relay, startRelay } from './relay.js'
import { type Shell, openShell } from './shell.js'
import { startTargets, type Targets } from './targets.js'

export interface NewEvent {
  readonly type: string
  readonly key?: string | undefined
  readonly destination?: string
  readonly isScheduled?: boolean
}

export interface ShopEvent extends NewEvent {
  /** The event's index in `shop.committed`. */
  readonly n: number
  /** Where the routes sent it when it was written. */
  readonly destinations: readonly string[]
  /** The consumers of those destinations when the event was written or became due. */
  consumers: readonly string[]
}

type Statement = (sql: string) => Promise<unknown>

const TYPES = ['OrderPlaced', 'PriceChanged', 'InvoiceRequested', 'InvoiceCancelled', 'PaymentReceived']

/** Each key has every type. */
const BYSTANDERS: readonly NewEvent[] = [
  ...TYPES.flatMap((type) => [
    { type, key: 'order-1' },
    { type, key: 'order-2' },
    { type, key: 'order-1', isScheduled: true },
  ]),
  { type: 'OrderPlaced' },
  { type: 'RefundRequested', key: 'order-1', destination: 'billing' },
]

/** This is more than an action changes by default. */
const BACKLOG_EVENTS = 1100
const DAY_MS = 86_400_000

/**
 * `billing` and `invoices` are webhooks, and `orders` and `archive` are FIFO queues. Each has a consumer with the same
 * name. `stock` subscribes to `bus`, and `mail` subscribes to the `ordered` FIFO topic. A colleague has paused
 * `archive`, which receives every routed event. `shipping` uses the `raw` format, and its consumer has no inbox.
 */
export async function openShop(database: ShopDatabase): Promise<Shop> {
  const folder = createTestFolder()
  await database.empty()

  const targets = await startTargets(database)
  const shop = new Shop(database, targets, await openShell(database.url, folder), path.join(folder, 'outbox.json'))
  onTestFinished(() => shop.close())

  await shop.deploy({
    billing: await targets.webhook('billing'),
    invoices: await targets.webhook('invoices'),
    orders: await targets.fifoQueue('orders'),
    archive: await targets.fifoQueue('archive'),
    shipping: await targets.rawQueue('shipping'),
    bus: await targets.bus('bus'),
    ordered: targets.topic,
  })
  await targets.subscribeToBus('stock')
  await targets.subscribeToTopic('mail')

  await shop.run('outbox migrate --inbox')
  await shop.run('outbox pause --destination archive --reason "a colleague is moving the archive"')
  return shop
}

export class Shop {
  /** All committed events in commit order. */
  readonly committed: ShopEvent[] = []
  /** The events that the service writes between every two steps. */
  traffic = BYSTANDERS
  isWriting = true
  isRelayRunning = true
  /** Commits events. Override this to simulate a service that writes to an adopted table. */
  insert = (events: readonly ShopEvent[]): Promise<unknown> => this.insertInto('outbox.events', 'event_type', events)
  /** Runs during a deployment, after the migration but before the relay gets its new settings. */
  afterMigration: () => unknown = () => undefined
  #relay: Relay | undefined
  #destinations: Record<string, object | undefined> = {}
  #routes: Record<string, readonly string[]> = {
    'Invoice*': ['billing', 'archive'],
    'Payment*': ['billing', 'archive'],
    'Price*': ['orders', 'bus', 'archive'],
    'Order*': ['orders', 'bus', 'ordered', 'shipping', 'archive'],
  }

  constructor(
    readonly database: ShopDatabase,
    readonly targets: Targets,
    readonly run: Shell,
    private readonly configFile: string,
  ) {}

  consumer(name: string) {
    return this.targets.consumers[name]!
  }

  /** Adds or replaces destinations and routes. A destination that is `undefined` is removed. */
  async deploy(destinations: Record<string, object | undefined>, routes: Record<string, readonly string[]> = {}) {
    Object.assign(this.#destinations, destinations)
    Object.assign(this.#routes, routes)
    const config = {
      installation: 'shop',
      destinations: Object.fromEntries(Object.entries(this.#destinations).filter(([, target]) => target !== undefined)),
      routes: Object.entries(this.#routes).map(([eventType, to]) => ({ eventType, to })),
      relay: longTimeouts,
    }

    await writeFile(this.configFile, JSON.stringify(config))
    await this.run(`outbox migrate --config "${this.configFile}"`)
    await this.afterMigration()
    await this.close()
    this.#relay = await startRelay(this.database.url, config)
  }

  async close(): Promise<void> {
    await this.#relay?.stop()
  }

  /** Replaces all routes and deploys the result. A pattern can have a `*` only at its end. */
  replaceRoutes(routes: Record<string, readonly string[]>, destinations: Record<string, object | undefined> = {}) {
    this.#routes = {}
    return this.deploy(destinations, routes)
  }

  /** Replaces a destination in every route and deploys the result. */
  replaceInRoutes(destination: string, replacements: readonly string[]) {
    const replaced = (to: readonly string[]) => to.flatMap((name) => (name === destination ? replacements : name))
    return this.deploy({}, Object.fromEntries(Object.entries(this.#routes).map(([type, to]) => [type, replaced(to)])))
  }

  async write(...events: readonly NewEvent[]): Promise<ShopEvent[]> {
    const written = events.map((event, index) => {
      const destinations = this.#resolveDestinations(event)
      return { ...event, n: this.committed.length + index, destinations, consumers: this.#listConsumers(destinations) }
    })
    await this.insert(written)
    this.committed.push(...written)
    return written
  }

  /** Writes more events than an action changes by default. Their keys include the bystanders' keys. */
  writeBacklog(event: NewEvent): Promise<ShopEvent[]> {
    return this.write(
      ...Array.from({ length: BACKLOG_EVENTS }, (_, index) => ({ key: `order-${index % 200}`, ...event })),
    )
  }

  insertInto(table: string, typeColumn: string, events: readonly ShopEvent[], query: Statement = this.database.query) {
    const { dialect } = this.database
    const text = (value: string | undefined) => (value === undefined ? 'NULL' : `'${value}'`)
    const rows = events.map(({ type, key, destination, isScheduled, n }) => {
      const availableAt = isScheduled === true ? `${dialect.now} + ${dialect.ms(DAY_MS)}` : 'NULL'
      return `('${type}', 'event-${n}', ${text(key)}, ${text(destination)}, ${availableAt}, '{"n":${n}}')`
    })
    const columns = `${typeColumn}, aggregate_id, ordering_key, destination, available_at, payload`
    return query(`INSERT INTO ${table} (${columns}) VALUES ${rows.join()}`)
  }

  async idOf({ n }: ShopEvent): Promise<string> {
    const [row] = await this.database.query<{ id: string }>(
      `SELECT id FROM outbox.events WHERE aggregate_id = 'event-${n}'`,
    )
    return row!.id
  }

  /** Returns a timestamp strictly between all past and future activity. */
  async now(): Promise<string> {
    await sleep(3)
    const time = new Date().toISOString()
    await sleep(3)
    return time
  }

  /** Runs the services, the relay and the consumers once, skipping any that are stopped. */
  async work(): Promise<void> {
    if (this.isWriting) {
      await this.write(...this.traffic)
    }
    await this.deliver()
  }

  async deliver(): Promise<void> {
    if (this.isRelayRunning) {
      await this.#relay?.drain()
    }
    await Promise.all(Object.values(this.targets.consumers).map((consumer) => consumer.work()))
  }

  async endColleaguesPause(): Promise<void> {
    if (this.consumer('archive').effects.length > 0) {
      throw new Error("the procedure has lifted the colleague's pause")
    }
    await this.run('outbox resume --destination archive --reason "the archive has moved"')
  }

  /** Simulates a day passing so that scheduled events become due. */
  async passADay(): Promise<void> {
    const { query, dialect } = this.database
    for (const event of this.committed) {
      if (event.isScheduled === true) {
        event.consumers = this.#listConsumers(event.destinations)
      }
    }
    await query(
      `UPDATE outbox.queue SET due_at = ${dialect.now}, next_at = ${dialect.now} WHERE due_at > ${dialect.now}`,
    )
    await query(`UPDATE outbox.events SET available_at = ${dialect.now} WHERE available_at > ${dialect.now}`)
    await this.deliver()
  }

  #resolveDestinations({ type, destination }: NewEvent): readonly string[] {
    const matches = (pattern: string) =>
      pattern.endsWith('*') ? type.startsWith(pattern.slice(0, -1)) : type === pattern
    const [, routed = []] = Object.entries(this.#routes).find(([pattern]) => matches(pattern)) ?? []
    return destination === undefined ? routed : [destination]
  }

  #listConsumers(destinations: readonly string[]): string[] {
    const consumers = Object.values(this.targets.consumers)
    return consumers.filter(({ sources }) => destinations.some((name) => sources.has(name))).map(({ name }) => name)
  }
}
