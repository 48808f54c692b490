import type { Destinations } from '../destinations/kinds.js'
import { longestRequestTimeoutMs } from './destinations.js'
import { refuse, show, whatItMustBe } from './problem.js'
import { type SettingValues, relaySettings } from './settings.js'

/** The relay settings that can be tuned under `relay`. */
export const tuningNames = [
  'passSeconds',
  'leaseSeconds',
  'claimRows',
  'claimBytes',
  'maxAttempts',
  'retryBaseMs',
  'retryCapMs',
  'requestTimeoutMs',
  'requestsInFlight',
  'maxHelpers',
] as const satisfies readonly (keyof typeof relaySettings)[]

type TuningName = (typeof tuningNames)[number]

/** The comments in `relaySettings` are the TSDoc of these props. */
export type RelayTuning = Partial<Pick<SettingValues<typeof relaySettings>, TuningName>>

/** Every number, the defaults filled in. */
export type ResolvedTuning = Readonly<Record<TuningName, number>>

/** @throws ConfigurationError naming the first that is outside its range, or does not fit the others. */
export function resolveTuning(tuning: RelayTuning): ResolvedTuning {
  const entries = tuningNames.map((name) => {
    const setting = relaySettings[name]
    const value = tuning[name] ?? setting.default
    const result = setting.parse.safeParse(String(value))
    if (!result.success) {
      const [issue] = result.error.issues
      const problem = issue === undefined ? 'is wrong' : whatItMustBe(issue)
      refuse(`relay.${name}`, `${problem}. Seen: ${show(value)} (${setting.unit})`)
    }
    return [name, result.data] as const
  })
  const resolved = Object.fromEntries(entries) as ResolvedTuning
  checkRelaySettings(resolved, (name) => `relay.${name}`)
  return resolved
}

/** Returns the timeout of the relay function. A pass ends by itself, its last requests return, and 10 s remain for settling. */
export function relayTimeoutSeconds(tuning: ResolvedTuning, destinations: Destinations): number {
  return tuning.passSeconds + Math.ceil(longestRequestTimeoutMs({ ...tuning, destinations }) / 1000) + 10
}

type Timing = Pick<SettingValues<typeof relaySettings>, 'requestTimeoutMs' | 'leaseSeconds' | 'retryBaseMs' | 'retryCapMs'>

/**
 * Checks what no single setting can know: that a request fits into a lease, and the first retry comes before the longest wait.
 *
 * @param nameOf - how the reader knows a setting; by default its environment variable
 * @throws ConfigurationError naming the setting, its value and what is allowed.
 */
export function checkRelaySettings(values: Timing, nameOf = (setting: keyof Timing): string => relaySettings[setting].env): void {
  const { requestTimeoutMs, leaseSeconds, retryBaseMs, retryCapMs } = values
  // two seconds are for settling, and a third of the lease is there to begin requests in
  const allowedMs = Math.floor((leaseSeconds * 1000 * 2) / 3) - 2000
  if (requestTimeoutMs >= allowedMs)
    refuse(
      nameOf('requestTimeoutMs'),
      `is ${requestTimeoutMs}: with a lease of ${leaseSeconds} s it must be below ${allowedMs}, so that a request ends before its lease`,
    )
  if (retryBaseMs > retryCapMs)
    refuse(nameOf('retryBaseMs'), `is ${retryBaseMs}, more than ${nameOf('retryCapMs')} (${retryCapMs})`)
}
