import { isSettings, SettingsUpgrade, type Upgraded } from './settings.js'

/** Translates the keys of the first release in a deployment's configuration. A current configuration passes unchanged. */
export function upgradeConfig(config: unknown): Upgraded<unknown> {
  if (!isSettings(config)) return { value: config, warnings: [] }
  // `schema` used to say who manages the schema. "managed" is also a valid name, so other keys must show which is meant.
  const { schema, ...others } = config
  // Releases up to 0.3.0 counted `failedRetentionDays` among those keys, and a file must keep its meaning.
  const hasOldKeys = (): boolean => others['failedRetentionDays'] !== undefined || upgradeKeys(new SettingsUpgrade(others))
  const meansManagement = schema === 'managed-elsewhere' || (schema === 'managed' && hasOldKeys())
  const upgrade = new SettingsUpgrade(meansManagement ? others : config)
  if (meansManagement)
    upgrade.replace(`"schema": "${schema}"`, 'schemaManagement', schema === 'managed' ? 'at-deployment' : schema)
  upgradeKeys(upgrade)
  upgrade.warnOfNewSource()
  return upgrade
}

/** Returns whether any key is deprecated. */
function upgradeKeys(upgrade: SettingsUpgrade): boolean {
  upgrade.routeDefault('default')
  upgrade.upgradeSections()
  return upgrade.warnings.length > 0
}
