// Applies random changes to both a database and the model of missed events.
import { randomUUID } from 'node:crypto'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { declareConsumers } from '../../../src/operations/install/declare-consumers.js'
import { continueErasure } from '../../../src/store/erasure/erasure.js'
import { writeConsumerDeclaration } from '../../../src/store/monitor/consumer-store.js'
import type { Random } from '../../rigs/chaos/random.js'
import { passTime } from '../database/pass-time.js'
import { installEmptyInbox } from '../database/pruning.js'
import { cleanUpOnce, delivered, failed, ids, type QueueRig } from '../database/queue-rig.js'
import { DAY, ModelConsumer, type ModelEvent } from './model.js'

const ROUTES = { A: ['bus', 'topic'], B: ['bus'], C: ['topic', 'hook'] }
const SHARED_DESTINATIONS = ['bus', 'topic', 'hook']
const MINUTE_MS = 60_000
/** No threshold is within minutes after a multiple of this step, so the test's real duration doesn't matter. */
const TICK_MINUTES = 37

export class History {
  now = 0
  missedAfter = 120
  /** In the order of writing. */
  readonly events = new Map<string, ModelEvent>()
  readonly consumers = [new ModelConsumer('stock', 'bus', ['A', 'B']), new ModelConsumer('mail', 'topic', ['A', 'C'])]
  #stalledDestination: string | null = null
  /** The most recent removal comes first. */
  readonly #removedTypes: { name: string; type: string; start: number; until: number }[] = []
  readonly #inboxRetention: number

  constructor(
    private readonly rig: QueueRig,
    private readonly random: Random,
  ) {
    this.#inboxRetention = random.pick([1, 22]) * DAY
  }

  async start(): Promise<void> {
    const { rig, consumers } = this
    const routes = Object.entries(ROUTES).map(([eventType, to]) => ({ eventType, to }))
    await rig.clear([...SHARED_DESTINATIONS, ...consumers.map(({ name }) => name)], routes)
    await installEmptyInbox(rig.engine, rig)
    await writeConsumerDeclaration(rig.executor, 'outbox', null)

    for (const consumer of consumers) {
      await this.record(consumer, 'an older event')
      consumer.starts.set('A', this.now)
    }
    await this.#declare()
    await this.passTicks(4)
  }

  /** Makes one random change. */
  async change(): Promise<void> {
    const { rig, random } = this
    const changes: (readonly [weight: number, apply: () => unknown])[] = [
      [16, () => this.#write()],
      [16, () => this.#runRelay()],
      [14, () => this.passTicks(random.pick([1, 1, 2, 4, 4, 13, 40]))],
      [3, () => (this.#stalledDestination = random.pick([null, null, ...SHARED_DESTINATIONS]))],
      [5, () => (random.pick(this.consumers).isSubscribed = random.chance(0.5))],
      [2, () => this.#fail(random.pick(SHARED_DESTINATIONS))],
      [2, () => rig.act('redrive', {})],
      [4, () => this.#move('discard')],
      [2, () => this.#move('reroute')],
      [1, () => rig.act('replay', { status: 'discarded' })],
      [4, () => rig.act('replay', { ids: [this.#pickId()], again: random.chance(0.5) })],
      [1, () => this.#erase()],
      [2, () => this.#cleanUp()],
      [5, () => this.#changeDeclaration()],
    ]
    await random.pick(changes.flatMap(([weight, apply]) => Array.from({ length: weight }, () => apply)))()
  }

  listMissed(consumer: ModelConsumer): ModelEvent[] {
    return [...this.events.values()].filter((event) => consumer.hasMissed(event, this.now - this.missedAfter))
  }

  async passTicks(ticks: number): Promise<void> {
    this.now += ticks * TICK_MINUTES
    await passTime(this.rig, ticks * TICK_MINUTES * MINUTE_MS)
  }

  /** Applies an event unless the consumer's inbox has it. */
  async record(consumer: ModelConsumer, id: string, replayId = ''): Promise<void> {
    if (consumer.records.some((record) => record.id === id && record.replayId === replayId)) {
      return
    }

    consumer.records.push({ id, replayId, at: this.now })
    consumer.appliedIds.add(id)
    const sql = 'INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES ($1, $2, $3)'
    await this.rig.query(sql, [consumer.name, id, replayId])
  }

  /** Delivers a destination's due events to its consumers, and returns their IDs. */
  async deliver(destination: string): Promise<string[]> {
    const claimedEvents = await this.rig.claim(destination)
    if (claimedEvents.length === 0) {
      return []
    }

    await this.rig.settle(destination, claimedEvents, delivered)
    const receivers = this.consumers.filter(
      ({ name, source, isSubscribed }) => destination === name || (destination === source && isSubscribed),
    )
    for (const { id, replayId, again } of claimedEvents) {
      const event = this.events.get(id)!
      if (replayId === null) {
        event.queuedAt.delete(destination)
        event.receipts.push({ destination, at: this.now, outcome: 'delivered' })
      }
      for (const consumer of receivers.filter(({ starts }) => starts.has(event.type))) {
        await this.record(consumer, id, again ? replayId! : '')
      }
    }
    return [...ids(claimedEvents), ...(await this.deliver(destination))]
  }

  async #write(): Promise<void> {
    const { rig, random } = this
    const type = random.pick(['A', 'A', 'B', 'C'] as const)
    const destination = random.chance(0.07) ? random.pick(SHARED_DESTINATIONS) : null
    const options = { ...(destination && { destination }), ...(random.chance(0.12) && { inMs: 200 * MINUTE_MS }) }

    for (const id of await rig.write(type, random.pick([null, 'k1', 'k2']), random.pick([1, 1, 2, 6]), options)) {
      const queuedAt = new Set(destination === null ? ROUTES[type] : [destination])
      this.events.set(id, { id, type, writtenAt: this.now, queuedAt, receipts: [] })
    }
  }

  async #runRelay(): Promise<void> {
    for (const destination of SHARED_DESTINATIONS.filter((name) => name !== this.#stalledDestination)) {
      await this.deliver(destination)
    }
  }

  async #fail(destination: string): Promise<void> {
    const claimedEvents = await this.rig.claim(destination, { maxRows: 1 })
    if (claimedEvents.length > 0) {
      await this.rig.settle(destination, claimedEvents, failed)
    }
  }

  async #move(action: 'discard' | 'reroute'): Promise<void> {
    const { rig, random } = this
    const queuedEvents = [...this.events.values()].filter(({ queuedAt }) => queuedAt.size > 0)
    if (queuedEvents.length === 0) {
      return
    }

    const { id, queuedAt, receipts } = random.pick(queuedEvents)
    const destination = random.pick([...queuedAt])
    const to = random.pick(SHARED_DESTINATIONS.filter((name) => name !== destination))
    const rowsAtTarget = await rig.query('SELECT 1 FROM outbox.queue WHERE event_id = $1 AND destination = $2', [
      id,
      to,
    ])
    await rig.act(action, { ids: [id], destination, ...(action === 'reroute' && { to }) })

    queuedAt.delete(destination)
    receipts.push({ destination, at: this.now, outcome: action === 'discard' ? 'discarded' : 'rerouted' })
    if (action === 'reroute' && rowsAtTarget.length === 0) {
      queuedAt.add(to)
    }
  }

  async #erase(): Promise<void> {
    const audit = { actor: 'test', reason: 'test', request: randomUUID() }
    await continueErasure(this.rig.executor, 'outbox', { selector: { ids: [this.#pickId()] }, ...audit })
    await this.#forgetDeletedEvents()
  }

  async #cleanUp(): Promise<void> {
    const { rig, random } = this
    await this.passTicks(random.pick([1, 40, 150, 400]))
    await cleanUpOnce(rig.store, 7 * DAY * 60, 1000)
    await this.#forgetDeletedEvents()

    const cutoff = `${rig.dialect.now} - ${rig.dialect.ms(this.#inboxRetention * MINUTE_MS)}`
    await rig.query(`DELETE FROM outbox.inbox_events WHERE handled_at < ${cutoff}`)
    for (const consumer of this.consumers) {
      consumer.records = consumer.records.filter(({ at }) => at > this.now - this.#inboxRetention)
      // An inbox prunes only after it handles an event.
      await this.record(consumer, randomUUID())
    }
  }

  async #forgetDeletedEvents(): Promise<void> {
    const rows = await this.rig.query<{ id: string }>('SELECT id FROM outbox.events')
    for (const id of this.events.keys()) {
      if (!rows.some((row) => row.id === id)) {
        this.events.delete(id)
      }
    }
  }

  async #changeDeclaration(): Promise<void> {
    const { random } = this
    const { name, starts, types } = random.pick(this.consumers)
    const type = random.pick(types)

    this.missedAfter = random.pick([60, 120, 120, 420])
    if (!starts.has(type)) {
      starts.set(type, this.#predictStart(name, type))
    } else if (random.chance(0.3)) {
      const start = starts.get(type)!
      starts.delete(type)
      if (start <= this.now) {
        this.#removedTypes.unshift({ name, type, start, until: this.now + this.missedAfter })
      }
    }
    await this.#declare()
  }

  #predictStart(consumerName: string, type: string): number {
    const removals = this.#removedTypes.filter((removal) => removal.type === type && removal.until > this.now)
    const ownRemoval = removals.find(({ name }) => name === consumerName)
    if (ownRemoval !== undefined) {
      return ownRemoval.start
    }

    const receipts = [...this.events.values()].flatMap((event) => (event.type === type ? event.receipts : []))
    const firstAt = Math.min(this.now, ...receipts.filter(({ outcome }) => outcome === 'delivered').map(({ at }) => at))
    const hasOtherConsumer = removals.length > 0 || this.consumers.some(({ starts }) => starts.has(type))
    return hasOtherConsumer || firstAt < this.now - this.missedAfter ? this.now + this.missedAfter : firstAt
  }

  async #declare(): Promise<void> {
    const declared = this.consumers.filter(({ starts }) => starts.size > 0)
    const consumers = Object.fromEntries(declared.map(({ name, starts }) => [name, [...starts.keys()]]))
    const database = this.rig.executor as SqlDatabase
    const context = { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) }
    await declareConsumers(context, 'shop', { consumers, afterSeconds: this.missedAfter * 60 })
  }

  #pickId(): string {
    return this.events.size === 0 ? randomUUID() : this.random.pick([...this.events.keys()])
  }
}
