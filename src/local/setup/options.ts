import {
  canarySettings,
  cleanupSettings,
  directSettings,
  migrateSettings,
  monitorSettings,
  relaySettings,
  type Settings,
  wakeUpSettings,
} from '../../config/settings.js'
import { checkOptionNames } from '../../client/shared/option-names.js'
import { ConfigurationError } from '../../core/model/errors.js'
import type { LocalConfig } from '../config/local-config.js'
import type { LocalStackOptions } from './contract.js'

const OPTION_NAMES = Object.keys({
  config: true,
  port: true,
  relays: true,
  inbox: true,
  engine: true,
  mysqlUrl: true,
  dataDirectory: true,
  environment: true,
  log: true,
  periods: true,
  relayJitterSeconds: true,
  resourceArn: true,
  secretsEndpoint: true,
  onExchange: true,
} satisfies Record<keyof LocalStackOptions, true>)

const FUNCTION_SETTINGS: readonly Settings[] = [
  relaySettings,
  cleanupSettings,
  monitorSettings,
  canarySettings,
  migrateSettings,
  wakeUpSettings,
  directSettings,
]

/** @throws ConfigurationError if an option of `startLocalStack` is unknown or invalid. */
export function checkStackOptions(options: LocalStackOptions): void {
  checkOptionNames(options, OPTION_NAMES, 'startLocalStack')
  checkOptionNames(options.periods ?? {}, ['relay', 'monitor', 'cleanup'], 'periods')

  const inbox: unknown = options.inbox ?? 'on'
  if (inbox !== 'on' && inbox !== 'off') {
    throw new ConfigurationError('inbox', `inbox is ${JSON.stringify(inbox)}, but must be "on" or "off"`)
  }
}

/**
 * Rejects an `OUTBOX_*` variable that no function reads. The functions themselves ignore such variables because a
 * rollback can leave those of a newer release.
 */
export function checkVariableNames(environment: Readonly<Record<string, string>>, { destinations }: LocalConfig): void {
  const settingNames = FUNCTION_SETTINGS.flatMap((settings) => Object.values(settings).map(({ env }) => env))
  const secretNames = Object.values(destinations).map((destination) =>
    'secretEnv' in destination ? destination.secretEnv : undefined,
  )

  const settingEntries = Object.entries(environment).filter(([name, value]) => {
    const isSecret = name.startsWith('OUTBOX_SECRET_') || secretNames.includes(name)
    // A caller can pass on its own environment, which may have variables for the CLI or the service.
    const isInherited = process.env[name] === value
    return name.startsWith('OUTBOX_') && !isSecret && !isInherited
  })
  checkOptionNames(Object.fromEntries(settingEntries), [...new Set(settingNames)], 'environment')
}
