// Measures the figures that docs/reference/performance.md simulates or takes from others. Every time comes from a
// clock in the region, so the user's own connection doesn't matter.
import type { ReceivedMessage } from '../deployed-outbox.js'
import type { Check } from '../runner.js'
import { EVENT_TYPES, type CallTimes, type WrittenTransaction } from '../service/contract.js'
import { summarize } from '../statistics.js'
import type { Context } from './context.js'

/** The schedule can leave a gap of two minutes between the relay's runs. */
const ARRIVAL_SECONDS = 150

interface Figure {
  readonly name: string
  readonly medianMs: number
  readonly p99Ms?: number
}

/** The manual's figures. A transaction's time is the sum of the four calls above it. */
export const FIGURES = {
  smallStatement: { name: 'A statement with a small response', medianMs: 52 },
  paddedStatement: { name: 'A statement with a padded response', medianMs: 9 },
  begin: { name: 'Beginning a transaction', medianMs: 8 },
  commit: { name: 'Committing', medianMs: 11 },
  write: { name: 'A write transaction', medianMs: 80 },
  consume: { name: "A consumer's time per event", medianMs: 80 },
  slowStream: { name: 'Commit to queue at 1 event per second', medianMs: 46, p99Ms: 144 },
  fastStream: { name: 'Commit to queue at 10 events per second', medianMs: 64, p99Ms: 156 },
} as const satisfies Record<string, Figure>

interface Stream {
  readonly prefix: string
  readonly eventType: string
  readonly count: number
  readonly perSecond: number
}

export function buildTimingsCheck({ outbox, service }: Context): Check {
  function writeStream({ prefix, eventType, count, perSecond }: Stream): Promise<WrittenTransaction[]> {
    const transactions = Array.from({ length: count }, (_, index) => [{ eventType, label: `${prefix}-${index}` }])
    return service.invokeWriter({ action: 'write', transactions, intervalMs: 1000 / perSecond })
  }

  async function timeCalls(): Promise<string> {
    const times = await service.invokeWriter<CallTimes>({ action: 'timeCalls' })
    const kinds = ['smallStatement', 'paddedStatement', 'begin', 'commit'] as const
    return kinds.map((kind) => formatTiming(FIGURES[kind], times[kind])).join('\n')
  }

  async function timeLatency(figure: Figure, transactions: readonly WrittenTransaction[]): Promise<string> {
    const latenciesMs = await outbox.poll('every event in the queue', ARRIVAL_SECONDS, async () =>
      findLatenciesMs(transactions, await outbox.drainMessages('destination')),
    )
    return formatTiming(figure, latenciesMs)
  }

  async function timeSlowStream(): Promise<string> {
    const transactions = await writeStream({ prefix: 'timed-slow', eventType: 'Timed', count: 50, perSecond: 1 })
    return timeLatency(FIGURES.slowStream, transactions)
  }

  async function timeFastStream(): Promise<string> {
    const transactions = await writeStream({ prefix: 'timed-fast', eventType: 'Timed', count: 300, perSecond: 10 })
    return timeLatency(FIGURES.fastStream, transactions)
  }

  async function timeTransactions(): Promise<string> {
    const stream = { prefix: 'timed-consumer', eventType: EVENT_TYPES.direct.healthy, count: 40, perSecond: 4 }
    const transactions = await writeStream(stream)
    const writeTimesMs = transactions.map(({ startedAtMs, committedAtMs }) => committedAtMs - startedAtMs)

    const handlingTimesMs = await outbox.poll('every event at the consumer', ARRIVAL_SECONDS, async () => {
      const timesMs = (await service.listDeliveries(stream.prefix)).flatMap(({ handlingMs }) => handlingMs ?? [])
      return timesMs.length >= stream.count ? timesMs : undefined
    })
    return [formatTiming(FIGURES.write, writeTimesMs), formatTiming(FIGURES.consume, handlingTimesMs)].join('\n')
  }

  const requires = 'a working writer'
  return {
    name: 'Timings',
    minutes: 3,
    isMeasurement: true,
    probes: [
      { expected: 'the times of Data API calls', requires, run: timeCalls },
      { expected: 'the latency at 1 event per second', requires, run: timeSlowStream },
      { expected: 'the latency at 10 events per second', requires, run: timeFastStream },
      { expected: 'the times of a write and of a handler', requires: 'a working consumer', run: timeTransactions },
    ],
  }
}

/** Returns the time from each commit until SQS first accepted its event, or undefined if an event is missing. */
export function findLatenciesMs(
  transactions: readonly WrittenTransaction[],
  messages: readonly ReceivedMessage[],
): number[] | undefined {
  const latenciesMs: number[] = []
  for (const { eventIds, committedAtMs } of transactions) {
    const copies = messages.filter(({ body }) => eventIds.some((id) => body.includes(id)))
    if (copies.length === 0) {
      return undefined
    }
    latenciesMs.push(Math.min(...copies.map(({ sentAtMs }) => sentAtMs)) - committedAtMs)
  }
  return latenciesMs
}

export function formatTiming(figure: Figure, samplesMs: readonly number[]): string {
  const { count, medianMs, p99Ms } = summarize(samplesMs)
  const median = `median ${Math.round(medianMs)} ms (manual: ${figure.medianMs} ms)`
  const comparison = figure.p99Ms === undefined ? '' : ` (manual: ${figure.p99Ms} ms)`
  return `${figure.name}: ${median}, p99 ${Math.round(p99Ms)} ms${comparison}, ${count} samples`
}
