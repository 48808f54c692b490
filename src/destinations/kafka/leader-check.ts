import type { Clock } from '../../platform/clock.js'
import { withinTimeout } from '../../platform/timeout.js'
import { type Broker, hasNewLeader } from './partitions.js'
import type { Metadata, TopicProducer } from './producer.js'
import { formatAddress, type ServerList } from './server-list.js'

/** The minimum time between checks, regardless of how many requests fail. */
const MIN_INTERVAL_MS = 1000
/** How long the end of a run waits for a check so that the next run can use its result. */
const FINISH_TIMEOUT_MS = 1000

/**
 * Asks another broker for the leaders after a request fails. A broker that has lost contact with the controller keeps
 * returning outdated metadata, so asking it again would never help.
 *
 * Checks run in the background and change nothing unless they find a new leader. This way, a failing partition doesn't
 * make other partitions depend on a broker that is slow, unreachable or outdated.
 */
export class LeaderCheck {
  #checkCount = 0
  #startedAtMs = -Infinity
  #latestCheck = Promise.resolve()

  constructor(
    private readonly servers: ServerList,
    private readonly clock: Clock,
  ) {}

  /** Checks the metadata that routed a failed request. Each check asks the next broker. */
  start(producer: TopicProducer, metadata: Metadata): void {
    const nowMs = this.clock.nowMs()
    const source = formatAddress(metadata.source)
    // Sort the brokers because Kafka doesn't list them in a fixed order.
    const otherBrokers = metadata.brokers
      .filter((broker) => formatAddress(broker) !== source)
      .toSorted((a, b) => a.nodeId - b.nodeId)
    const broker = otherBrokers[this.#checkCount % otherBrokers.length]
    if (broker === undefined || nowMs - this.#startedAtMs < MIN_INTERVAL_MS) {
      return
    }

    this.#checkCount += 1
    this.#startedAtMs = nowMs
    // Ignore errors because the failed request has already been reported, and its retry starts another check.
    this.#latestCheck = this.#check(producer, metadata, broker).catch(() => undefined)
  }

  /** Waits briefly for the latest check. */
  async finish(): Promise<void> {
    await withinTimeout(FINISH_TIMEOUT_MS, () => this.#latestCheck)
  }

  async #check(producer: TopicProducer, metadata: Metadata, broker: Broker): Promise<void> {
    const otherMetadata = await producer.lookUpAt(broker)
    if (hasNewLeader(metadata.partitions, otherMetadata.partitions)) {
      producer.useMetadata(otherMetadata)
      this.servers.replace(metadata.source, broker)
    }
  }
}
