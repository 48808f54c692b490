import { relayVersion } from '../../core/model/version.js'
import type { AttemptObserver, Telemetry } from '../../core/ports/index.js'
import type { Destinations } from '../../destinations/kinds.js'
import type { Clock } from '../../platform/clock.js'
import { findRegisteredOpenTelemetry } from './api.js'
import type { OtlpSdk } from './otlp-sdk.js'
import { readOtlpSettings } from './otlp-settings.js'
import { SendSpans } from './send-spans.js'

/** The timeout for flushing spans. It's half of the time reserved at the end of a Lambda invocation. */
export const FLUSH_TIMEOUT_MS = 1000
/** After a flush times out, later flushes skip waiting for the collector for this long. */
export const NO_WAIT_MS = 60_000
/** How long span exports must succeed before `spans-lost` can be logged again. */
export const RECOVERED_MS = 600_000

export interface RelayTracingSettings {
  readonly installation: string
  readonly destinations: Destinations
}

/**
 * Chooses where a relay's spans go: to the application's SDK, to the endpoint in the `OTEL_*` variables, or nowhere.
 */
export class RelayTracing {
  #builtInSdk: Promise<OtlpSdk | undefined> | undefined
  /** Only the origin of the collector URL, because other parts may contain an API key. */
  #collector: string | null = null
  #lostAtMs = -Infinity
  #hasLoggedLoss = false
  #skipWaitUntilMs = -Infinity

  constructor(
    private readonly settings: RelayTracingSettings,
    private readonly telemetry: Pick<Telemetry, 'log'>,
    private readonly clock: Clock,
  ) {}

  /**
   * Returns the observer for one run, or undefined if tracing is disabled. An application may register its SDK between
   * runs.
   */
  async observer(): Promise<AttemptObserver | undefined> {
    const onError = (error: unknown): void =>
      this.#onLost(`the SDK threw ${error instanceof Error ? error.name : 'a value'}`)
    try {
      const { trace, propagation } = findRegisteredOpenTelemetry() ?? {}
      const sdk =
        trace === undefined
          ? await (this.#builtInSdk ??= this.#startBuiltInSdk())
          : { trace, ...(propagation && { propagation }) }
      return sdk === undefined ? undefined : new SendSpans(sdk, this.settings.destinations, this.clock, onError)
    } catch (error) {
      onError(error)
      return undefined
    }
  }

  /** Exports queued spans before Lambda freezes the process. Applications must flush their own SDK. */
  async flush(): Promise<void> {
    const sdk = await this.#builtInSdk?.catch(() => undefined)
    if (sdk === undefined) {
      return
    }

    const { clock } = this
    const flushed = sdk.flush()
    if (clock.nowMs() < this.#skipWaitUntilMs) {
      return
    }

    const timeoutController = new AbortController()
    const hasTimedOut = await Promise.race([
      flushed.then(() => false),
      clock.sleep(FLUSH_TIMEOUT_MS, timeoutController.signal).then(() => true),
    ])
    timeoutController.abort()
    if (!hasTimedOut) {
      return
    }

    this.#skipWaitUntilMs = clock.nowMs() + NO_WAIT_MS
    this.#onLost(`the collector could not be reached or did not respond within ${FLUSH_TIMEOUT_MS} ms`)
  }

  /** Flushes queued spans and drops any that remain. */
  async close(): Promise<void> {
    await this.flush()
    const sdk = await this.#builtInSdk?.catch(() => undefined)
    sdk?.abort()
  }

  async #startBuiltInSdk(): Promise<OtlpSdk | undefined> {
    const onIgnored = (setting: string, reason: string): void =>
      this.telemetry.log('setting-ignored', { setting, reason })
    const otlp = readOtlpSettings(process.env, onIgnored)
    if (otlp === undefined) {
      return undefined
    }

    this.#collector = new URL(otlp.url).origin
    const { installation } = this.settings
    const { createOtlpSdk } = await import('./otlp-sdk.js')
    return createOtlpSdk({
      ...otlp,
      resource: {
        'service.name': 'outbox-relay',
        'service.version': relayVersion,
        'outbox.installation': installation,
      },
      onIgnored,
      onExported: () => this.#onExported(),
      onLost: (reason) => this.#onLost(reason),
    })
  }

  #onExported(): void {
    if (this.clock.nowMs() - this.#lostAtMs >= RECOVERED_MS) {
      this.#hasLoggedLoss = false
    }
  }

  #onLost(reason: string): void {
    this.#lostAtMs = this.clock.nowMs()
    if (!this.#hasLoggedLoss) {
      this.telemetry.log('spans-lost', { collector: this.#collector, reason })
    }
    this.#hasLoggedLoss = true
  }
}
