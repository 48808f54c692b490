import { readFileSync, writeFileSync } from 'node:fs'

/**
 * Rewrites templates to work around differences in MiniStack. It resolves a secret's `Ref` to the name, so the ARN
 * must come from the `Id` attribute. It also doesn't support rotation schedules or metric math alarms.
 *
 * @param {readonly string[]} files
 * @param {(resource: { readonly Type: string, readonly Properties: Record<string, unknown> }) => void} [change]
 * applies additional changes to each resource
 */
export function adaptTemplates(files, change = () => undefined) {
  for (const file of files) {
    const template = JSON.parse(readFileSync(file, 'utf8'))
    const isSecret = (id) => template.Resources[id]?.Type === 'AWS::SecretsManager::Secret'
    const isRotation = (value) => value?.Type === 'AWS::SecretsManager::RotationSchedule'
    const isMathAlarm = (value) => value?.Type === 'AWS::CloudWatch::Alarm' && value.Properties.Metrics !== undefined
    const replacer = (_key, value) => {
      if (isRotation(value) || isMathAlarm(value)) {
        return undefined
      }
      return isSecret(value?.Ref) ? { 'Fn::GetAtt': [value.Ref, 'Id'] } : value
    }
    Object.values(template.Resources).forEach(change)
    writeFileSync(file, JSON.stringify(template, replacer, 1))
  }
}
