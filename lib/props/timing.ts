import { Duration } from 'aws-cdk-lib'
import { throwConfigError, show } from '../../src/config/problem.js'
import { relayTimeoutSeconds, type ResolvedTuning, resolveTuning } from '../../src/config/relay-tuning.js'
import type { Profile } from '../../src/config/settings.js'
import {
  defaultBacklogAgeSeconds,
  defaultTickMinutes,
  MAX_RELAYS,
  MAX_RETENTION_DAYS,
  MAX_ROTATION_DAYS,
  stackSettings,
} from '../../src/config/stack-settings.js'
import type { Destination, Destinations } from '../../src/destinations/kinds.js'
import { checkKnownValue } from '../shared/unresolved-props.js'
import type { OutboxRelayBaseProps } from './outbox-relay-props.js'
import { checkNotOnDemand } from './prop-checks.js'
import { isOn } from './setting-props.js'

/** The resolved intervals and timeouts for an installation. */
export interface Timing {
  readonly profile: Profile
  /** The relay's schedule interval. The monitor uses the same interval unless the profile is `on-demand`. */
  readonly tick: Duration
  readonly tuning: ResolvedTuning
  readonly relays: number
  /** The timeout of the relay function. */
  readonly relayTimeout: Duration
  /** How long an event may wait before an alarm fires. */
  readonly backlogAge: Duration
  /** The interval between canary events. */
  readonly canaryPeriod: Duration
}

/** Intervals in minutes that divide evenly into an hour and leave Aurora the 300 idle seconds it needs to pause. */
const DRAIN_TICKS = [10, 12, 15, 20, 30, 60]
/** Whole-hour intervals, in minutes, that divide evenly into a day. */
const ON_DEMAND_TICKS = [60, 120, 180, 240, 360, 480, 720, 1440]
/**
 * The lowest backlog alarm threshold with `on-demand`, where one measurement fires the alarm. A healthy scheduled event
 * can wait up to 150 seconds for the wake-up and for the cluster to resume.
 */
const MIN_ON_DEMAND_AGE_SECONDS = 180

/** @throws ConfigurationError naming the property, its value and the fix. */
export function resolveTiming(props: OutboxRelayBaseProps, destinations: Destinations = {}): Timing {
  checkNoTokens(props)

  const { profile = stackSettings.profile.default, relays = stackSettings.relays.default } = props
  const tick = props.tick ?? Duration.minutes(defaultTickMinutes(profile))
  const tuning = resolveTuning(props.relay ?? {})
  const timing: Timing = {
    profile,
    tick,
    tuning,
    relays,
    relayTimeout: Duration.seconds(relayTimeoutSeconds(tuning, destinations)),
    backlogAge: props.alarms?.backlogAge ?? Duration.seconds(defaultBacklogAgeSeconds(profile, toSeconds(tick))),
    // The canary runs together with the relay and the monitor so that a cluster can pause in between.
    canaryPeriod:
      profile !== 'continuous'
        ? tick
        : (props.canaryInterval ?? Duration.minutes(stackSettings.canaryInterval.default)),
  }

  checkTick(timing)
  checkBacklogAge(timing, 'alarms.backlogAge', toSeconds(timing.backlogAge))
  for (const [name, { backlogAgeSeconds }] of Object.entries(destinations)) {
    if (backlogAgeSeconds === undefined) {
      continue
    }
    const setting = `destinations.${name}.backlogAge`
    checkNotOnDemand(profile, setting, 'all destinations must use the same threshold')
    checkBacklogAge(timing, setting, backlogAgeSeconds)
  }

  checkConcurrency(timing, props.reservedConcurrency)
  checkCanary(timing, props)
  checkRetention('retention', props.retention)
  checkRetention('failedRetention', props.failedRetention)
  checkRotation(props.passwordRotation)

  return { ...timing, tuning: { ...tuning, maxHelpers: resolveMaxHelpers(timing, props) } }
}

/** Omits `passwordRotation`, which accepts a token. */
function checkNoTokens(props: OutboxRelayBaseProps): void {
  const names = ['tick', 'relays', 'reservedConcurrency', 'canaryInterval', 'retention', 'failedRetention'] as const
  for (const name of names) {
    checkKnownValue(name, props[name])
  }
  for (const [name, value] of Object.entries(props.relay ?? {})) {
    checkKnownValue(`relay.${name}`, value)
  }
  checkKnownValue('alarms.backlogAge', props.alarms?.backlogAge)
}

/**
 * Reserved concurrency may be intended to limit load, so by default helpers only get the share that scheduled runs
 * don't use.
 */
function resolveMaxHelpers(timing: Timing, { relay, reservedConcurrency = Infinity }: OutboxRelayBaseProps): number {
  return relay?.maxHelpers ?? Math.min(timing.tuning.maxHelpers, reservedConcurrency - countOverlappingPasses(timing))
}

/** Returns the concurrency that the relay's scheduled runs require. */
export function countOverlappingPasses({ relays, relayTimeout, tick }: Timing): number {
  return relays * Math.ceil(relayTimeout.toSeconds() / tick.toSeconds())
}

/** Returns how long an event may wait at one destination before an alarm fires. */
export function resolveBacklogAge({ backlogAgeSeconds }: Destination, outbox: Pick<Timing, 'backlogAge'>): Duration {
  return backlogAgeSeconds === undefined ? outbox.backlogAge : Duration.seconds(backlogAgeSeconds)
}

function checkBacklogAge({ profile, tick }: Timing, setting: string, seconds: number): void {
  const tickSeconds = toSeconds(tick)
  // Allow 60 extra seconds because a cluster that has been paused for a day takes 30 seconds or more to resume.
  if (profile === 'drain' && seconds < tickSeconds + 60) {
    throwConfigError(
      setting,
      `is ${seconds} s, but must exceed the schedule interval (${tickSeconds} s) by at least a minute. With the "drain" profile, events ` +
        `normally wait for the next run and for the cluster to resume. Set it to ${tickSeconds + 60} s or more`,
    )
  }

  if (!Number.isInteger(seconds) || seconds < 1) {
    throwConfigError(setting, `is ${seconds} s, but must be a positive whole number of seconds`)
  }
  if (profile === 'on-demand' && seconds < MIN_ON_DEMAND_AGE_SECONDS) {
    throwConfigError(
      setting,
      `is ${seconds} s, but with the "on-demand" profile, retries and scheduled events can normally wait longer than that. ` +
        `Set it to ${MIN_ON_DEMAND_AGE_SECONDS} s or more`,
    )
  }
}

/** A run must outlast the interval, and `passSeconds` is limited to 14 minutes. */
const MAX_CONTINUOUS_TICK_MINUTES = 13

function checkTick({ profile, tick, tuning }: Timing): void {
  const seconds = toSeconds(tick)
  const minutes = seconds / 60

  if (profile === 'on-demand') {
    if (ON_DEMAND_TICKS.includes(minutes)) {
      return
    }
    throwConfigError(
      'tick',
      `is ${formatMinutes(tick)}, but the "on-demand" profile requires one of ${ON_DEMAND_TICKS.join(', ')} minutes`,
    )
  }

  if (
    profile === 'continuous' &&
    (!Number.isInteger(minutes) || minutes < 1 || minutes > MAX_CONTINUOUS_TICK_MINUTES)
  ) {
    throwConfigError(
      'tick',
      `is ${formatMinutes(tick)}, but must be a whole number of minutes from 1 to ${MAX_CONTINUOUS_TICK_MINUTES}. ` +
        'For a longer interval, use the "drain" profile',
    )
  }
  if (profile === 'drain' && !DRAIN_TICKS.includes(minutes)) {
    throwConfigError(
      'tick',
      `is ${formatMinutes(tick)}, but the "drain" profile requires one of ${DRAIN_TICKS.join(', ')} minutes`,
    )
  }

  if (profile === 'continuous' && tuning.passSeconds <= seconds) {
    throwConfigError(
      'relay.passSeconds',
      `is ${tuning.passSeconds}, but must exceed the schedule interval (${seconds} s) or delivery would stop between runs. ` +
        `Set it to ${seconds + 15} or shorten the interval`,
    )
  }
}

function checkConcurrency(timing: Timing, reservedConcurrency: number | undefined): void {
  const { relays, relayTimeout, tick } = timing
  if (!Number.isInteger(relays) || relays < 1 || relays > MAX_RELAYS) {
    throwConfigError('relays', `is ${show(relays)}, but must be a whole number from 1 to ${MAX_RELAYS}`)
  }
  if (reservedConcurrency === undefined) {
    return
  }

  const timeoutSeconds = relayTimeout.toSeconds()
  const tickSeconds = tick.toSeconds()
  const minConcurrency = countOverlappingPasses(timing)
  if (!Number.isInteger(reservedConcurrency) || reservedConcurrency < minConcurrency) {
    throwConfigError(
      'reservedConcurrency',
      `is ${show(reservedConcurrency)}, but ${relays === 1 ? 'the relay' : `${relays} relays`} running for up to ${timeoutSeconds} s every ${tickSeconds} s ` +
        `may need ${minConcurrency} concurrent executions. Throttling would stall delivery. Set it to ${minConcurrency} or more, or omit it`,
    )
  }
}

function checkCanary({ profile, tick }: Timing, { canary, canaryInterval }: OutboxRelayBaseProps): void {
  if (canaryInterval === undefined) {
    return
  }

  const minutes = canaryInterval.toMinutes({ integral: false })
  if (!isOn(canary)) {
    throwConfigError(
      'canaryInterval',
      `is ${formatMinutes(canaryInterval)}, but the canary is off. Remove this setting, or set canary to "on"`,
    )
  }
  if (profile !== 'continuous') {
    throwConfigError(
      'canaryInterval',
      `is ${formatMinutes(canaryInterval)}, but with the "${profile}" profile, the canary runs with the relay every ${tick.toMinutes()} minutes so that the cluster can ` +
        'pause. Remove this setting',
    )
  }
  if (!Number.isInteger(minutes) || minutes < 1 || minutes > 60) {
    throwConfigError(
      'canaryInterval',
      `is ${formatMinutes(canaryInterval)}, but must be a whole number of minutes from 1 to 60`,
    )
  }
}

function checkRetention(name: string, retention: Duration | undefined): void {
  const seconds = retention === undefined ? 60 : toSeconds(retention)
  if (!Number.isInteger(seconds) || seconds < 60 || seconds > Duration.days(MAX_RETENTION_DAYS).toSeconds()) {
    throwConfigError(
      name,
      `is ${seconds} s, but must be a whole number of seconds from 1 minute to ${MAX_RETENTION_DAYS} days`,
    )
  }
}

function checkRotation(passwordRotation: Duration | undefined): void {
  const days = passwordRotation?.toDays({ integral: false }) ?? 0
  if (!Number.isInteger(days) || days > MAX_ROTATION_DAYS) {
    throwConfigError(
      'passwordRotation',
      `is ${roundForDisplay(days)} days, but must be a whole number of days from 1 to ${MAX_ROTATION_DAYS}, or 0 to rotate only on demand`,
    )
  }
}

/**
 * Converts to seconds without rejecting fractions. Our validation reports them with the prop name, which the CDK's
 * error omits.
 */
const toSeconds = (duration: Duration): number => duration.toSeconds({ integral: false })

const roundForDisplay = (value: number): number => Number(value.toFixed(3))

function formatMinutes(duration: Duration): string {
  const minutes = roundForDisplay(duration.toMinutes({ integral: false }))
  return `${minutes} ${minutes === 1 ? 'minute' : 'minutes'}`
}
