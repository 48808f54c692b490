import { Aspects, Token } from 'aws-cdk-lib'
import type { CfnFunction } from 'aws-cdk-lib/aws-lambda'
import { capitalizeName } from '../../src/platform/text.js'

/** The properties that determine what a function runs and what it can access. */
const mirroredProperties = [
  'architectures',
  'code',
  'codeSigningConfigArn',
  'environment',
  'ephemeralStorage',
  'fileSystemConfigs',
  'handler',
  'kmsKeyArn',
  'layers',
  'loggingConfig',
  'role',
  'runtime',
  'runtimeManagementConfig',
  'timeout',
  'tracingConfig',
  'vpcConfig',
] as const satisfies readonly (keyof CfnFunction)[]

/**
 * Gives `copy` the configuration of `original`, except for one environment variable. This happens at synthesis, so it
 * includes what an app changes later through methods, aspects and escape hatches.
 */
export function mirrorFunction(original: CfnFunction, copy: CfnFunction, exceptVariable: string): void {
  const visit = (): void => {
    // The CDK has no public way to read what addPropertyOverride has set.
    const { rawOverrides } = original as unknown as { rawOverrides?: { Properties?: Record<string, unknown> } }
    const overrides = rawOverrides?.Properties ?? {}
    for (const property of mirroredProperties) {
      Object.assign(copy, { [property]: original[property] })
      const name = capitalizeName(property)
      if (name in overrides) {
        copyOverride(copy, name, overrides[name])
      }
    }
    copy.addPropertyDeletionOverride(`Environment.Variables.${exceptVariable}`)
  }

  // The CDK throws if an aspect runs after one with a higher priority number. Run first so that the app's aspects can
  // inspect the copy. Then copy again during validation to pick up their changes.
  Aspects.of(original).add({ visit }, { priority: 0 })
  copy.node.addValidation({
    validate() {
      visit()
      return []
    },
  })
}

/** Copies leaf values individually so that the functions don't share an object that a later override could mutate. */
function copyOverride(copy: CfnFunction, path: string, value: unknown): void {
  if (typeof value === 'object' && value !== null && !Array.isArray(value) && !Token.isUnresolved(value)) {
    for (const [key, child] of Object.entries(value)) {
      copyOverride(copy, `${path}.${key}`, child)
    }
  } else {
    copy.addPropertyOverride(path, value)
  }
}
