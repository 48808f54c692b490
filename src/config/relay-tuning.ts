import type { Destinations } from '../destinations/kinds.js'
import { longestRequestTimeoutMs } from './destinations.js'
import { refuse, show, whatItMustBe } from './problem.js'
import { checkRelaySettings } from './relay-checks.js'
import type { SettingValues } from './setting.js'
import { relaySettings } from './settings.js'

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

/** docs/reference/configuration.md gives the unit, range and default of each setting. */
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
