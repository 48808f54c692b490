// Generates the module's constants and destination validation rules from the definitions that the CDK uses.
import { Duration } from 'aws-cdk-lib'
import type { z } from 'zod'
import { defaultPorts } from '../../lib/props/database-server.js'
import type { OutboxRelayBaseProps } from '../../lib/props/outbox-relay-props.js'
import { resolveTiming, type Timing } from '../../lib/props/timing.js'
import { destinationName, routesSchema } from '../../src/config/destinations.js'
import { MIN_REPLAY_SECONDS } from '../../src/config/expected-consumers.js'
import { clusterSchema } from '../../src/config/file/cluster.js'
import { maxInstallationCharacters } from '../../src/config/file/engine.js'
import { endpointSchema } from '../../src/config/file/network.js'
import { tuningNames } from '../../src/config/relay-tuning.js'
import { MAX_DESTINATIONS, MAX_ROUTES } from '../../src/config/routing.js'
import { databaseSettings, relaySettings } from '../../src/config/settings.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { type DestinationType, destinationTypes, getDestinationKind } from '../../src/destinations/kinds.js'
import type { PropertyDoc } from '../../src/destinations/shared/config-property.js'
import { type Attributes, block, Expression, toInlineObject, snakeCase } from './hcl.js'
import { toRule } from './rules.js'

/** The module doesn't create destinations or store credentials in the state. */
const UNSUPPORTED_PROPERTIES = new Set(['create', 'secretEnv'])

export function buildDefinitionsBlock(): string {
  const { shape } = clusterSchema
  const { pattern, must } = toRule(destinationName)
  const tuning = tuningNames.map(
    (name) => [relaySettings[name].env, new Expression(`var.relay_${snakeCase(name)}`)] as const,
  )

  return block(
    'locals',
    {
      default_schema: databaseSettings.schema.default,
      default_max_helpers: relaySettings.maxHelpers.default,
      drain_ticks: Array.from({ length: 60 }, (_, index) => index + 1).filter(isDrainTick),
      host_pattern: toRule(endpointSchema.shape.host).pattern,
      max_destinations: MAX_DESTINATIONS,
      max_routes: MAX_ROUTES,
      min_replay_seconds: MIN_REPLAY_SECONDS,
      route_properties: Object.keys(routesSchema.element.shape),
    },
    {
      default_tick_minutes: {
        continuous: resolveProfileTiming({ profile: 'continuous' }).tick.toMinutes(),
        drain: resolveProfileTiming({ profile: 'drain' }).tick.toMinutes(),
      },
    },
    { default_ports: defaultPorts },
    { max_installation_lengths: maxInstallationCharacters },
    {
      arn_patterns: {
        cluster: toRule(shape.clusterArn).pattern,
        master_secret: toRule(shape.secretArn).pattern,
        key: toRule(shape.secretKeyArn).pattern,
      },
    },
    { tuning_variables: Object.fromEntries(tuning) },
    { destination_name: { pattern, must } },
    { destination_rules: Object.fromEntries(destinationTypes.map((type) => [type, buildDestinationRules(type)])) },
  )
}

const resolveProfileTiming = (props: Pick<OutboxRelayBaseProps, 'profile' | 'tick'>): Timing =>
  resolveTiming(props as OutboxRelayBaseProps)

function isDrainTick(minutes: number): boolean {
  try {
    resolveProfileTiming({ profile: 'drain', tick: Duration.minutes(minutes) })
    return true
  } catch (error) {
    if (error instanceof ConfigurationError) {
      return false
    }
    throw error
  }
}

/** Returns a validation rule for each property of a destination type. */
function buildDestinationRules(type: DestinationType): Attributes {
  const { shape } = getDestinationKind({ type }).configSchema as unknown as z.ZodObject<Record<string, z.ZodType>>
  const rules = Object.entries(shape)
    .filter(([name]) => !UNSUPPORTED_PROPERTIES.has(name))
    .map(([name, schema]) => {
      const { otherwise } = (schema.meta() ?? {}) as Partial<PropertyDoc>
      const isRequired = otherwise === 'required' || otherwise === 'required without `create`'
      return [name, toInlineObject({ required: isRequired || undefined, ...toRule(schema) })] as const
    })
  return Object.fromEntries(rules)
}
