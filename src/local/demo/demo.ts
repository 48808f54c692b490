import { OutboxError } from '../../core/model/errors.js'
import { systemClock } from '../../platform/system-clock.js'
import { pluralize } from '../../platform/text.js'
import { consoleAddress } from '../console/path.js'
import type { PlainSql } from '../server/contract.js'
import type { DatabaseServerOptions } from '../setup/database-server.js'
import { startLocalStack, type LocalStack } from '../stack.js'
import { startConsumer, type Consumer } from './consumer.js'
import { killRelay, loseMessages, takeQueueDown } from './faults.js'
import { listViolatedGuarantees, countOrders, formatLedger, readLedger, type Ledger } from './ledger.js'
import { createShop, type Shop } from './shop.js'

export interface DemoOptions extends Pick<DatabaseServerOptions, 'engine'> {
  /**
   * With `lost-messages`, the queue acknowledges some messages but drops them, to prove that the ledger detects losses.
   */
  readonly trouble: 'bad-day' | 'lost-messages'
  /** Called with the demo's user-facing output. */
  readonly say: (text: string) => void
  /** Called with each log line from the relay and the emulated services. */
  readonly log: (line: string) => void
  /** Ends the demo early. */
  readonly stop: AbortSignal
}

export interface DemoResult {
  readonly ledger: Ledger
  /** One message per violated delivery guarantee. */
  readonly broken: readonly string[]
}

interface DemoContext extends DemoOptions {
  readonly stack: LocalStack
  readonly database: PlainSql
  readonly shop: Shop
  readonly consumer: Consumer
}

/**
 * To keep the demo short, leases expire after 6 s instead of 15 s, and retry delays are capped at 2 s instead of 60 s.
 */
const config = {
  destinations: { orders: { type: 'sqs', create: { order: 'fifo' } } },
  relay: { leaseSeconds: 6, requestTimeoutMs: 1500, retryCapMs: 2000 },
} as const

const OUTAGE_SECONDS = 5
/** The timeout for the first order, which includes the relay's startup time. */
const FIRST_ORDER_MS = 60_000
/**
 * Once everything is delivered and the queue is empty, missing orders count as lost after this long without a message.
 */
const QUIET_MS = 3_000
/** The maximum wait for orders to arrive. */
const ARRIVAL_MS = 60_000

/**
 * Traces one order from its `INSERT` to the delivered message, then injects failures under load and accounts for every
 * order. Always cleans up, even after an error.
 *
 * @returns undefined if `stop` was aborted before the demo finished
 */
export async function demo(options: DemoOptions): Promise<DemoResult | undefined> {
  const { stop } = options
  const say = (text: string): void => {
    if (!stop.aborted) {
      options.say(text)
    }
  }

  try {
    return await run({ ...options, say })
  } catch (error) {
    // Ctrl-C also signals the child processes, so errors are expected after a stop.
    if (stop.aborted) {
      return undefined
    }
    throw error
  }
}

async function run(options: DemoOptions): Promise<DemoResult | undefined> {
  options.say('Starting a database, SQS and a relay on this machine ...')
  const stack = await startLocalStack({ port: 0, config, log: options.log, engine: options.engine })
  options.say(`Follow along in your browser: ${consoleAddress(stack.description)}`)

  try {
    const database = await stack.databaseServer.open(stack.description.database)
    try {
      const shop = await createShop(database)
      const consumer = startConsumer(stack.description.queues['orders'] ?? '', database)
      try {
        return await runScenario({ ...options, stack, database, shop, consumer })
      } finally {
        await Promise.allSettled([shop.close(), consumer.stop()])
      }
    } finally {
      await database.close()
    }
  } finally {
    await stack.stop()
  }
}

async function runScenario(context: DemoContext): Promise<DemoResult | undefined> {
  const { trouble, say, stop, database, shop } = context
  await followOrder(context) // Warm up the relay.
  const { sql, message, tookMs } = await followOrder(context)
  say(`\nTo place an order, the shop runs this transaction:\n\n${indent(sql)}\n`)
  say(`${tookMs} ms after the COMMIT, another service receives this from SQS:\n\n${indent(message)}\n`)

  say('Now 200 customers place orders while the demo injects failures.\n\n  time  written  received     backlog')
  const openedMs = performance.now()
  const printProgress = (text: string) =>
    say(`${String(Math.round((performance.now() - openedMs) / 1000)).padStart(4)} s  ${text}`)

  const progressController = new AbortController()
  const progressLoop = reportProgress(
    database,
    printProgress,
    AbortSignal.any([stop, progressController.signal]),
  ).catch(() => undefined)
  try {
    shop.open()
    await (trouble === 'bad-day' ? simulateOutageAndCrash(context, printProgress) : simulateMessageLoss(context))

    await shop.close()
    await waitForOrders(context, 0)
    await waitForReceipts(context)
  } finally {
    progressController.abort()
    await progressLoop
  }

  if (stop.aborted) {
    return undefined
  }

  const ledger = await readLedger(database)
  say(`\n${formatLedger(ledger)}`)
  return { ledger, broken: listViolatedGuarantees(ledger) }
}

/** Prints the progress every two seconds. */
async function reportProgress(
  database: PlainSql,
  printProgress: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    await systemClock.sleep(2_000, signal)
    if (signal.aborted) {
      return
    }
    const { written, received } = await countOrders(database)
    printProgress(
      `${String(written).padStart(7)}${String(received).padStart(10)}${String(written - received).padStart(12)}`,
    )
  }
}

/** Places an order and waits for its message. */
async function followOrder({ shop, consumer, stop }: DemoContext) {
  const previous = consumer.last()
  const sql = await shop.placeOrder()
  const committedMs = performance.now()

  for (;;) {
    const last = consumer.last()
    if (last !== previous && last !== undefined) {
      return { sql, message: last.body, tookMs: Math.max(1, Math.round(last.atMs - committedMs)) }
    }
    if (stop.aborted) {
      return { sql, message: '', tookMs: 0 }
    }
    if (performance.now() - committedMs > FIRST_ORDER_MS) {
      throw new OutboxError(
        'DemoFailed',
        `an order was not received within ${FIRST_ORDER_MS / 1000} s. To see the relay's logs, run with --verbose`,
      )
    }

    await systemClock.sleep(5, stop)
  }
}

/** Simulates an SQS outage followed by a relay crash. */
async function simulateOutageAndCrash(context: DemoContext, printProgress: (text: string) => void): Promise<void> {
  const { stack, stop } = context
  const wait = (seconds: number) => systemClock.sleep(seconds * 1000, stop)
  await wait(3)

  const outageStartMs = performance.now()
  takeQueueDown(stack)
  printProgress('SQS is down. The shop keeps selling.')
  await wait(OUTAGE_SECONDS)

  stack.faults.clear()
  printProgress('SQS is back.')
  const outage = await waitForOrders(context, outageStartMs)
  printProgress(`All orders have arrived. The longest delay was ${outage.seconds.toFixed(1)} s.`)

  await wait(2)
  const killedAtMs = performance.now()
  const inFlightCount = await killRelay(stack, ARRIVAL_MS, stop)
  printProgress(`The relay was killed with ${pluralize(inFlightCount, 'event')} in flight. A new relay is starting.`)

  await waitForOrders(context, killedAtMs) // Wait for the events that were in flight.
  const { late, seconds } = await waitForOrders(context, killedAtMs) // Then wait for the orders queued behind them.
  printProgress(
    `Those events arrived. ${pluralize(late, 'order')} from the same customers arrived up to ${seconds.toFixed(1)} s late. Other customers were not affected.`,
  )
}

async function simulateMessageLoss({ stack, stop }: DemoContext): Promise<void> {
  loseMessages(stack)
  await systemClock.sleep(3_000, stop)
}

/** Waits until all orders written between `sinceMs` and now have arrived, or until no more are expected. */
async function waitForOrders({ database, shop, consumer, stop }: DemoContext, sinceMs: number): Promise<Waits> {
  const startedMs = performance.now()
  for (;;) {
    const waits = readWaits(shop, consumer, sinceMs, startedMs)
    const { written, delivered } = await countOrders(database)

    const nowMs = performance.now()
    const isOver =
      delivered >= written && nowMs - (consumer.last()?.atMs ?? 0) > QUIET_MS && (await consumer.isQueueEmpty())
    const isOverdue = nowMs - startedMs > ARRIVAL_MS

    if (waits.missing === 0 || isOver || isOverdue || stop.aborted) {
      return waits
    }
    await systemClock.sleep(100, stop)
  }
}

/** Waits for the relay to record every delivery, which can happen after the consumer receives the message. */
async function waitForReceipts({ database, stop }: DemoContext): Promise<void> {
  const startedMs = performance.now()
  for (;;) {
    const { written, delivered } = await countOrders(database)
    if (delivered >= written || performance.now() - startedMs > ARRIVAL_MS || stop.aborted) {
      return
    }
    await systemClock.sleep(100, stop)
  }
}

const indent = (text: string): string => text.replace(/^/gm, '  ')

export interface Waits {
  /** Orders that haven't been received yet. */
  readonly missing: number
  /** Orders that were received more than two seconds after they were written. */
  readonly late: number
  /** The latency of the slowest order. */
  readonly seconds: number
}

/** Summarizes the latency of orders written between two `performance.now()` timestamps. */
function readWaits(shop: Shop, consumer: Consumer, sinceMs: number, untilMs: number): Waits {
  const written = [...shop.written].filter(([, atMs]) => atMs >= sinceMs && atMs <= untilMs)
  const seconds = written.flatMap(([order, atMs]) => {
    const receivedMs = consumer.received.get(order)
    return receivedMs === undefined ? [] : [(receivedMs - atMs) / 1000]
  })

  return {
    missing: written.length - seconds.length,
    late: seconds.filter((latency) => latency > 2).length,
    seconds: seconds.reduce((max, latency) => Math.max(max, latency), 0),
  }
}
