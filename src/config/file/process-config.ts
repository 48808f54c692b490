import type { ExpectedConsumers } from '../../core/model/expected-consumers.js'
import type { Route } from '../../core/model/route.js'
import {
  type Destination,
  type DestinationConfig,
  type Destinations,
  getDestinationKind,
} from '../../destinations/kinds.js'
import { resolveExpectedConsumers } from '../expected-consumers.js'
import { parseSettings } from '../parse.js'
import { throwConfigError } from '../problem.js'
import { type ResolvedTuning, resolveTuning } from '../relay-tuning.js'
import { routing } from '../routing.js'
import { cleanupSettings } from '../settings.js'
import { getDestinationOutputName, findStackProperties, parsePartialConfig, type PartialConfig } from './parse.js'

/** The settings of the relay, cleanup and monitor in one process, with their defaults filled in. */
export interface ProcessSettings extends ResolvedTuning {
  readonly installation: string
  readonly schema: string
  readonly source: string | null
  readonly destinations: Destinations
  /** Only used to detect drift from the routes stored in the database. */
  readonly routes: readonly Route[]
  /** The backlog alarm threshold, or null if the file omits it. Only used to detect drift from the database. */
  readonly backlogAgeSeconds: number | null
  /** The consumers to check for missed events, or null if the file declares none. */
  readonly expectedConsumers: ExpectedConsumers | null
  /** The file's stack-only properties. Includes `cluster`, even though the process can use it to connect. */
  readonly stackProperties: readonly string[]
  readonly profile: 'continuous'
  readonly retentionSeconds: number
  readonly failedRetentionSeconds: number | null
  readonly cleanupRows: number
}

export interface ProcessConfig {
  readonly settings: ProcessSettings
  readonly cluster: PartialConfig['cluster']
}

/**
 * Validates a relay process's configuration. Stack-only properties are allowed so that a stack and a process can share
 * a file.
 *
 * @throws ConfigurationError for the first invalid property.
 */
export function parseProcessConfig(value: unknown): ProcessConfig {
  const config = parsePartialConfig(value)
  const { installation, destinations, cluster } = config
  if (installation === undefined) {
    return throwConfigError('installation', 'is missing. Specify a name for this outbox, such as "orders"')
  }
  if (destinations === undefined) {
    return throwConfigError('destinations', 'is missing. It must be an object')
  }

  const { routes } = routing(Object.keys(destinations), config.routes ?? [])
  const { schema, cleanupRows } = cleanupSettings
  const defaults = parseSettings({ schema, cleanupRows }, {})

  const settings: ProcessSettings = {
    ...resolveTuning(config.relay ?? {}),
    installation,
    schema: config.schema ?? defaults.schema,
    source: config.source ?? null,
    destinations: Object.fromEntries(
      Object.entries(destinations).map(([name, destination]) => [name, toExistingDestination(name, destination)]),
    ),
    routes,
    backlogAgeSeconds: config.alarms?.backlogAgeSeconds ?? null,
    expectedConsumers: resolveExpectedConsumers(config.alarms),
    stackProperties: findStackProperties(config),
    profile: 'continuous',
    ...resolveRetention(config),
    cleanupRows: defaults.cleanupRows,
  }
  return { settings, cluster }
}

/** Returns the retention that a file sets, with the defaults filled in. */
export function resolveRetention({
  retentionDays,
  failedRetentionDays,
}: PartialConfig): Pick<ProcessSettings, 'retentionSeconds' | 'failedRetentionSeconds'> {
  const defaults = parseSettings({ retentionSeconds: cleanupSettings.retentionSeconds }, {})
  return {
    retentionSeconds: retentionDays === undefined ? defaults.retentionSeconds : Math.round(retentionDays * 86_400),
    failedRetentionSeconds: failedRetentionDays === undefined ? null : Math.round(failedRetentionDays * 86_400),
  }
}

function toExistingDestination(name: string, destination: DestinationConfig): Destination {
  return (
    getDestinationKind(destination).toSettings(destination) ??
    throwConfigError(
      `destinations.${name}.create`,
      'requires a stack because a relay process cannot create resources. Specify an ARN instead. ' +
        `If a stack created this destination, use its ${getDestinationOutputName(name)} output in a copy of this file`,
    )
  )
}
