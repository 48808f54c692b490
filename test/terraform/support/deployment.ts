// The common format for comparing a template with a plan. Both readers use the module's resource names.
import { parseSettings } from '../../../src/config/parse.js'
import {
  cleanupSettings,
  directSettings,
  migrateSettings,
  monitorSettings,
  relaySettings,
  type Settings,
} from '../../../src/config/settings.js'
import { joinSettings, PASSWORDS_REVISION, storedSettingsVariables } from '../../../src/config/stored-settings.js'

export const functionKeys = ['relay', 'helper', 'monitor', 'cleanup', 'migrate'] as const
export type FunctionKey = (typeof functionKeys)[number]

export interface Deployment {
  readonly functions: Readonly<Record<FunctionKey, object>>
  readonly environments: Readonly<Record<FunctionKey, object>>
  readonly permissions: Readonly<Record<FunctionKey, Role>>
  readonly schedules: readonly object[]
  readonly alarms: readonly object[]
  readonly rotation: object
  /** The queue of failed invocations and the alarm topic. */
  readonly notifications: object
  /** The ports that are opened for the functions' own security group, as `group:port`. */
  readonly openings: readonly string[]
}

export interface Role {
  readonly trust: readonly string[]
  readonly boundary: string | undefined
  readonly grants: readonly string[]
}

export interface PolicyDocument {
  readonly Statement: readonly {
    readonly Effect: string
    readonly Action: string | readonly string[]
    readonly Resource?: string | readonly string[]
    readonly Principal?: unknown
    readonly Condition?: unknown
  }[]
}

export const byFunction = <Value>(read: (key: FunctionKey) => Value): Record<FunctionKey, Value> =>
  Object.fromEntries(functionKeys.map((key) => [key, read(key)])) as Record<FunctionKey, Value>

const toCanonicalJson = (value: unknown): string =>
  JSON.stringify(value, (_, inner: unknown) =>
    typeof inner === 'object' && inner !== null && !Array.isArray(inner)
      ? Object.fromEntries(Object.entries(inner).sort())
      : inner,
  )

export const sorted = <Value>(values: readonly Value[]): Value[] =>
  [...values].sort((left, right) => toCanonicalJson(left).localeCompare(toCanonicalJson(right)))

/** Returns one line per action and resource, regardless of how the statements group them. */
export function flattenGrants(documents: readonly PolicyDocument[]): readonly string[] {
  const lines = documents
    .flatMap(({ Statement }) => Statement)
    .flatMap(({ Effect, Action, Resource = '', Principal = {}, Condition = {} }) =>
      [Action]
        .flat()
        .flatMap((action) =>
          [Resource]
            .flat()
            .map((resource) => `${Effect} ${action} ${resource} ${toCanonicalJson([Principal, Condition])}`),
        ),
    )
  return [...new Set(lines)].sort()
}

const settingsByFunction: Readonly<Record<FunctionKey, Settings>> = {
  relay: relaySettings,
  helper: relaySettings,
  monitor: monitorSettings,
  cleanup: cleanupSettings,
  migrate: migrateSettings,
}

/**
 * Returns what a handler reads from its environment and its stored settings, with defaults, and the variables that it
 * does not read.
 */
export function readEnvironment(
  key: FunctionKey,
  variables: Readonly<Record<string, string>>,
  readSecret: (arn: string) => string,
): object {
  const {
    [storedSettingsVariables.parts]: parts,
    [storedSettingsVariables.revision]: revision,
    ...inlineVariables
  } = variables
  const storedSettings = parts === undefined ? undefined : joinSettings(parts.split(' ').map(readSecret))
  if (storedSettings?.revision !== revision) {
    throw new Error(`the stored settings of ${key} have another revision than its environment`)
  }

  const allVariables = { ...inlineVariables, ...storedSettings?.variables }
  const knownSettings = Object.entries({ ...directSettings, ...settingsByFunction[key] }).filter(
    ([, setting]) => setting.default !== undefined || setting.env in allVariables,
  )
  // Only CloudFormation generates passwords.
  const unreadVariables = Object.entries(allVariables).filter(
    ([name]) => name !== PASSWORDS_REVISION && !knownSettings.some(([, { env }]) => env === name),
  )

  const settings = parseSettings(Object.fromEntries(knownSettings), allVariables)
  // Terraform sorts object keys.
  const nameLists = key === 'monitor' ? ['deployedDestinations', 'watchedConsumers'] : []
  const names = Object.fromEntries(nameLists.map((name) => [name, sorted(settings[name] as unknown as string[])]))
  return { ...settings, ...names, ...Object.fromEntries(unreadVariables) }
}
