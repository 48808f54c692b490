import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { waitOrWarn } from '../../../scripts/support/poll.js'
import { mustSucceed } from '../../../scripts/support/program.js'
import type { ScriptResult } from '../../../scripts/support/script.js'
import type { PartialConfig } from '../../../src/config/file/parse.js'
import { chaosSql } from '../chaos/engine/sql.js'
import { chaosDatabase, readDatabase, type CommittedEvent } from '../chaos/evidence.js'
import { startLocalAws } from './aws.js'
import { checkEvidence } from './checker.js'
import { runCli } from './cli.js'
import { Consumer } from './consumer.js'
import { queryServer, type Database } from './database.js'
import { prepareRelays, type Relays, type RelaysOptions } from './relays.js'
import { DESTINATION, type Destination } from './scenario.js'
import { Writers } from './writers.js'

/** A recovery includes this many new events, which cover nearly every key. They take about two seconds to write. */
const SAMPLE_EVENTS = 60
const LIMIT_SECONDS = 120

export interface TrafficOptions {
  readonly database: Database
  /** Defaults to a local SQS queue. */
  readonly destination?: Destination
  /** Defaults to `process`. With `lambda`, half of the writes also use the Data API. */
  readonly runtime?: RelaysOptions['runtime']
  /** Overrides the relays' default settings. */
  readonly relay?: PartialConfig['relay']
  /** Receives the relays' log lines and the errors of the writers and the consumer. */
  readonly log?: (line: string) => void
}

export interface RecoveryOptions {
  /** Waiting before this time doesn't count. Defaults to now. */
  readonly sinceMs?: number
  readonly limitSeconds?: number
}

/** Installs the outbox, and starts two relays, the writers and the consumer. Resolves when events are arriving. */
export async function startTraffic(options: TrafficOptions, tools: RunTools): Promise<Traffic> {
  const { database, runtime = 'process', relay = {} } = options
  const log = (line: string): void => {
    options.log?.(line)
    if (process.env['OUTBOX_FAILOVER_LOG'] !== undefined) {
      tools.say(line)
    }
  }

  const aws = await startLocalAws(database, tools)
  const destination = options.destination ?? aws.queue
  const config = { relay, destinations: { [DESTINATION]: destination.config } }
  const relays = await prepareRelays({ runtime, database, awsEndpoint: aws.endpoint, config, log }, tools)
  await relays.install()
  await installInboxAndRigTables(database)

  const methods = runtime === 'lambda' ? (['sql', 'writer'] as const) : (['sql'] as const)
  const writers = new Writers({ database, dataApi: aws.dataApi, methods, log })
  tools.atEnd(() => writers.stop())
  const consumer = new Consumer(log)
  consumer.start(destination, database, tools)

  const traffic = new Traffic({ database, relays, writers, consumer }, tools)
  relays.fleet.start()
  await traffic.warmUp()
  return traffic
}

async function installInboxAndRigTables({ primary, url }: Database): Promise<void> {
  mustSucceed(await runCli(url, ['migrate', '--inbox']))

  const connections = await primary.open(primary.databases('outbox').service)
  // The server already tracks commit timestamps, so it doesn't need a restart.
  await chaosSql[primary.engine].install(connections, { restart: () => Promise.resolve() })
  await connections.close()
}

interface TrafficParts {
  readonly database: Database
  readonly relays: Relays
  readonly writers: Writers
  readonly consumer: Consumer
}

/** A running service, its relays and its consumer. */
export class Traffic {
  readonly #lines: string[] = []
  readonly #violations: string[] = []
  /** The first reading of each event. Logical replication doesn't preserve commit timestamps. */
  readonly #firstReadings = new Map<string, CommittedEvent>()

  constructor(
    private readonly parts: TrafficParts,
    private readonly tools: RunTools,
  ) {}

  get relays(): Relays {
    return this.parts.relays
  }

  /** Runs a statement on the current primary as the owner. */
  query<Row extends object>(sql: string): Promise<readonly Row[]> {
    return queryServer<Row>(this.parts.database.primary, sql)
  }

  startWriters(): void {
    this.parts.writers.start()
  }

  async stopWriters(): Promise<void> {
    await this.parts.writers.stop()
    await this.#readDatabase()
  }

  /** Commits one event and returns its ID. */
  write({ key = 'key-1', eventType }: { readonly key?: string; readonly eventType?: string } = {}): Promise<string> {
    return this.parts.writers.write(key, eventType)
  }

  /** Returns when the consumer first received the event. */
  arrivedAtMs(id: string): number | undefined {
    return this.parts.consumer.arrivals.of(id, DESTINATION)?.firstMs
  }

  /** Waits until the consumer has applied everything that it received. */
  waitForConsumer(): Promise<void> {
    return waitOrWarn('the consumer', LIMIT_SECONDS, () => this.parts.consumer.isIdle)
  }

  async warmUp(): Promise<void> {
    this.startWriters()
    if ((await this.#measureLongestWait(Date.now(), LIMIT_SECONDS)) === undefined) {
      throw new Error('events were not delivered before the first fault. Set OUTBOX_FAILOVER_LOG=1 to see the logs')
    }
    this.tools.say('events are arriving')
  }

  /**
   * Waits until the backlog and a sample of new events have arrived. Records and returns the longest wait of any of
   * them, in milliseconds. Exceeding the limit is a violation.
   */
  async expectRecovery(name: string, options: RecoveryOptions = {}): Promise<number> {
    const { sinceMs = Date.now(), limitSeconds = LIMIT_SECONDS } = options
    const waitMs = await this.#measureLongestWait(sinceMs, limitSeconds)

    const hasResumed = waitMs !== undefined && waitMs <= limitSeconds * 1000
    const line = hasResumed
      ? `${name}: resumed after ${(waitMs / 1000).toFixed(1)} s`
      : `${name}: delivery did not resume within ${limitSeconds} s`
    const list = hasResumed ? this.#lines : this.#violations
    list.push(line)
    this.tools.say(line)
    return waitMs ?? Date.now() - sinceMs
  }

  /** Stops the writers, lets the relays and the consumer finish, and checks every event. */
  async finish(): Promise<ScriptResult> {
    const { writers, consumer, relays } = this.parts
    await writers.stop()
    await waitOrWarn('an empty queue', LIMIT_SECONDS, async () => (await this.#countQueued()) === 0)

    const { committed: written } = await this.#readDatabase()
    await waitOrWarn('the last messages', LIMIT_SECONDS / 2, () =>
      written.every(({ id }) => consumer.receivedIds.has(id)),
    )
    await this.waitForConsumer()

    const { committed, applied, settled } = await this.#readDatabase()
    const { lines, violations } = checkEvidence({
      committed,
      applied,
      results: writers.results,
      arrivals: consumer.arrivals,
      receivedIds: consumer.receivedIds,
      failedIds: settled.filter(({ failed }) => failed).map(({ id }) => id),
      queued: await this.#countQueued(),
      crashes: relays.crashes,
    })
    return { lines: [...this.#lines, ...lines], violations: [...this.#violations, ...violations] }
  }

  /** Returns undefined if the events don't arrive in time, or if running writers can't commit. */
  async #measureLongestWait(sinceMs: number, limitSeconds: number): Promise<number | undefined> {
    const { writers } = this.parts
    const sampleSize = writers.committedAtMs.size + SAMPLE_EVENTS
    const giveUpAtMs = Date.now() + limitSeconds * 1000

    let sample: readonly (readonly [string, number])[] | undefined
    while (Date.now() < giveUpAtMs) {
      if (sample === undefined && (!writers.isRunning || writers.committedAtMs.size >= sampleSize)) {
        sample = [...writers.committedAtMs]
      }
      if (sample?.every(([id]) => this.arrivedAtMs(id) !== undefined) === true) {
        const waitsMs = sample.map(([id, committedAtMs]) => this.arrivedAtMs(id)! - Math.max(committedAtMs, sinceMs))
        return Math.max(0, ...waitsMs)
      }
      await pause(100)
    }
    return undefined
  }

  async #countQueued(): Promise<number> {
    const [row] = await this.query<{ queued: string }>('SELECT count(*) AS queued FROM outbox.queue')
    return Number(row?.queued)
  }

  async #readDatabase(): ReturnType<typeof readDatabase> {
    const { primary } = this.parts.database
    const connections = await primary.open(primary.databases('outbox').service)
    const rows = await readDatabase(chaosDatabase(connections, chaosSql[primary.engine])).finally(() =>
      connections.close(),
    )

    for (const event of rows.committed) {
      if (!this.#firstReadings.has(event.id)) {
        this.#firstReadings.set(event.id, event)
      }
    }
    return { ...rows, committed: rows.committed.map(({ id }) => this.#firstReadings.get(id)!) }
  }
}
