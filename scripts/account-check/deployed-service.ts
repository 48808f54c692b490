import assert from 'node:assert'
import { getFailureMessage } from '../support/failure.js'
import type { DeployedOutbox } from './deployed-outbox.js'
import {
  type FailedWriteErrors,
  SCHEMA_SQL,
  type ScriptedEvent,
  type WriterRequest,
  type WrittenTransaction,
} from './service/contract.js'

/** This allows for a throttled invocation, and for a new permission that takes a moment to apply. */
const CALL_SECONDS = 120
/** This covers a gap between the relay's runs, or the three minutes for which the Data API can hold a lock. */
const EFFECT_SECONDS = 300
const WARM_UP_INTERVAL_MS = 20_000

/** One message in one invocation of a consumer. */
export interface Delivery {
  readonly batch: string
  readonly label: string
  readonly receiveCount: number
  readonly receivedAtSeconds: number
  /** The batch's duration divided by its size. It's null until the batch ends, or if the batch ran out of time. */
  readonly handlingMs: number | null
}

interface Wait {
  readonly description: string
  readonly prefix: string
  readonly seconds: number
}

interface WarmUp extends Wait {
  /** Writes the event with this number. */
  write(number: number): Promise<unknown>
  listArrivals(): Promise<readonly unknown[]>
}

/** Invokes the service's writer and reads what its consumers did. Methods select events by their labels' prefix. */
export class DeployedService {
  readonly #outbox: DeployedOutbox

  constructor(outbox: DeployedOutbox) {
    this.#outbox = outbox
  }

  async createTables(): Promise<void> {
    for (const sql of SCHEMA_SQL) {
      await this.#execute(sql)
    }
  }

  async invokeWriter<Response>(request: WriterRequest): Promise<Response> {
    return JSON.parse(await this.#outbox.invoke('WriterFunctionName', request)) as Response
  }

  /** Writes the events in one transaction and returns their IDs. Their idempotency keys make it safe to retry. */
  async write(...events: readonly ScriptedEvent[]): Promise<readonly string[]> {
    const transactions = [events.map((event) => ({ ...event, idempotencyKey: event.label }))]
    const [transaction] = await this.#outbox.poll('a successful write', CALL_SECONDS, () =>
      this.invokeWriter<WrittenTransaction[]>({ action: 'write', transactions, intervalMs: 0 }),
    )
    assert(transaction?.eventIds.length === events.length, `the writer returned ${JSON.stringify(transaction)}`)
    return transaction.eventIds
  }

  /** Has the writer insert an order, catch the error from writing the event again, and commit. */
  catchFailedWrite(orderLabel: string, event: ScriptedEvent): Promise<FailedWriteErrors> {
    const duplicate = { ...event, idempotencyKey: event.label }
    return this.#outbox.poll("the writer's response", CALL_SECONDS, () =>
      this.invokeWriter<FailedWriteErrors>({ action: 'catchFailedWrite', orderLabel, event: duplicate }),
    )
  }

  async countOrders(prefix: string): Promise<number> {
    return (await this.#list('label', 'orders', prefix)).length
  }

  /** Keeps writing until an event arrives, because a new rule or filter can drop events. Returns the seconds taken. */
  async warmUp(warmUp: WarmUp): Promise<number> {
    const startedAtMs = performance.now()
    let writeCount = 0

    await this.#pollConsumer(warmUp, async () => {
      if (performance.now() >= startedAtMs + writeCount * WARM_UP_INTERVAL_MS) {
        writeCount++
        await warmUp.write(writeCount)
      }
      return (await warmUp.listArrivals())[0]
    })
    return Math.round((performance.now() - startedAtMs) / 1000)
  }

  /** Ends the `blocked` and `permanent` faults. */
  async releaseBlockedEvents(): Promise<void> {
    await this.#execute('INSERT INTO releases VALUES (now())')
  }

  /** Returns the label of each effect, in the order of the effects. */
  listEffects(prefix: string): Promise<readonly string[]> {
    return this.#list('label ORDER BY position', 'effects', prefix)
  }

  /** Waits until every one of the events has had an effect. */
  async waitForEffects(prefix: string, labels: readonly string[]): Promise<readonly string[]> {
    const wait = { description: `an effect of ${labels.join(', ')}`, prefix, seconds: EFFECT_SECONDS }
    return this.#pollConsumer(wait, async () => {
      const effects = await this.listEffects(prefix)
      return labels.every((label) => effects.includes(label)) ? effects : undefined
    })
  }

  /** Returns how often the handler ran for events with a temporary fault. */
  async countRuns(prefix: string): Promise<number> {
    return (await this.#list('label', 'runs', prefix)).length
  }

  listDeliveries(prefix: string): Promise<readonly Delivery[]> {
    const delivery = `json_build_object(
      'batch', batch,
      'label', label,
      'receiveCount', receive_count,
      'receivedAtSeconds', extract(epoch FROM received_at),
      'handlingMs', handling_ms
    )`
    return this.#list(`${delivery} ORDER BY received_at`, 'deliveries', prefix)
  }

  /** On a timeout, adds what the consumer saw, which tells a missing delivery from a failing handler. */
  async #pollConsumer<Found>(
    { description, prefix, seconds }: Wait,
    read: () => Promise<Found | undefined>,
  ): Promise<Found> {
    try {
      return await this.#outbox.poll(description, seconds, read)
    } catch (error) {
      const deliveries = await this.listDeliveries(prefix)
      const receives = deliveries.map(({ label, receiveCount }) => `${label} (receive ${receiveCount})`)
      const failures = await this.#list<string>("DISTINCT label || ': ' || error", 'failures', prefix)

      const lines = [getFailureMessage(error), `Recorded deliveries: ${receives.join(', ') || 'none'}`, ...failures]
      throw new Error(lines.join('\n'), { cause: error })
    }
  }

  async #list<Item>(expression: string, table: string, prefix: string): Promise<readonly Item[]> {
    const sql = `SELECT COALESCE(json_agg(${expression})::text, '[]') FROM ${table} WHERE label LIKE '${prefix}%'`
    const json = await this.#outbox.poll(`the rows of ${table}`, CALL_SECONDS, () => this.#outbox.query(sql))
    return JSON.parse(json) as Item[]
  }

  async #execute(sql: string): Promise<void> {
    await this.#outbox.poll(sql, CALL_SECONDS, async () => {
      await this.#outbox.query(sql)
      return true
    })
  }
}

/** Throws if a label occurs more than once. */
export function checkSingleEffects(effects: readonly string[]): void {
  const repeatedLabels = new Set(effects.filter((label, index) => effects.indexOf(label) !== index))
  assert(repeatedLabels.size === 0, `these events had multiple effects: ${[...repeatedLabels].join(', ')}`)
}
