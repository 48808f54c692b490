// Derives the module's variables from the settings of the configuration file.
import { z } from 'zod'
import { MIN_DEPLOYED_MISSED_AFTER_SECONDS } from '../../lib/checks/expected-consumers.js'
import { stackConfigSchema } from '../../src/config/file/schema.js'
import { tuningNames } from '../../src/config/relay-tuning.js'
import { relaySettings } from '../../src/config/settings.js'
import { alarmSettings, type StackSetting, type StackSettings, stackSettings } from '../../src/config/stack-settings.js'
import type { PropertyDoc } from '../../src/destinations/shared/config-property.js'
import { detectRange } from '../config-schema.js'
import { buildConsumerValidations } from './consumers.js'
import { block, Expression, print, quote, snakeCase } from './hcl.js'
import { type Rule, toRule } from './rules.js'

export interface Variable extends Pick<StackSetting, 'schema' | 'doc' | 'default' | 'defaultDoc'> {
  readonly name: string
  /** Its path in the configuration file. */
  readonly key: string
  readonly isRequired?: boolean
}

/**
 * The module has no canary or dashboard, always migrates, and takes a list of alarm topics. `relay` is split into
 * variables.
 */
const EXCLUDED_KEYS = new Set(['schemaManagement', 'canary', 'canaryMinutes', 'dashboard', 'relay', 'alarms.topicArn'])

/** The module doesn't support the `on-demand` profile, its longer schedule intervals, or values for local use. */
const NARROWED_SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  profile: stackSettings.profile.schema.exclude(['on-demand']),
  tickMinutes: stackSettings.tick.schema.max(60),
  'alarms.missedAfterSeconds': alarmSettings.missedAfter.schema.min(MIN_DEPLOYED_MISSED_AFTER_SECONDS),
}
/** A period within the target of a link does not end a sentence. */
const ON_DEMAND_SENTENCE = /[.;] [^.;]*`on-demand`(?:[^.;]|\.(?=\S))*/g
const onDemandValidation = block('validation', {
  condition: new Expression('var.profile != "on-demand"'),
  error_message: 'The module does not support the "on-demand" profile yet. Use "drain", or deploy with the CDK.',
})

/** Terraform reserves the name `source`. */
const toVariableName = (key: string): string =>
  key === 'source' ? 'event_source' : snakeCase(key.replace(/^alarms\./, 'alarm.')).replace('.', '_')

function toVariables(settings: StackSettings, prefix: string): Omit<Variable, 'name'>[] {
  return Object.entries(settings).map(([name, setting]) => ({ ...setting, key: prefix + (setting.fileKey ?? name) }))
}

function buildFileVariable(key: 'installation' | 'permissionsBoundaryArn'): Omit<Variable, 'name'> {
  const schema = stackConfigSchema.shape[key]
  const { doc, otherwise } = schema.meta() as unknown as PropertyDoc
  return { key, schema, doc, ...(otherwise === 'required' ? { isRequired: true } : { defaultDoc: otherwise }) }
}

const tuningVariables = tuningNames.map((name) => {
  const setting = relaySettings[name]
  const { min, max } = detectRange(setting)
  const defaultFields =
    name === 'maxHelpers'
      ? { defaultDoc: `${String(setting.default)}, or fewer if reserved_concurrency doesn't leave room for them` }
      : { default: setting.default }
  return { key: `relay.${name}`, schema: z.int().min(min).max(max), doc: setting.doc, ...defaultFields }
})

export const variables: readonly Variable[] = [
  buildFileVariable('installation'),
  ...toVariables(stackSettings, ''),
  ...tuningVariables,
  ...toVariables(alarmSettings, 'alarms.'),
  buildFileVariable('permissionsBoundaryArn'),
]
  .filter(({ key }) => !EXCLUDED_KEYS.has(key))
  .map((variable) => ({
    ...variable,
    name: toVariableName(variable.key),
    schema: NARROWED_SCHEMAS[variable.key] ?? variable.schema,
  }))

export const buildVariableBlocks = (): readonly string[] => variables.map(buildVariableBlock)

function buildVariableBlock(variable: Variable): string {
  if (variable.key === 'alarms.consumers') {
    return buildConsumersBlock(variable)
  }
  return variable.schema instanceof z.ZodRecord ? buildMapBlock(variable, variable.schema) : buildScalarBlock(variable)
}

function buildConsumersBlock(variable: Variable): string {
  const attributes = {
    description: formatDescription(variable),
    type: new Expression('map(list(string))'),
    default: new Expression('{}'),
    nullable: false,
  }
  return block(`variable "${variable.name}"`, attributes, ...buildConsumerValidations(variable.name))
}

function formatDescription({ doc, defaultDoc }: Variable): string {
  const text = `${doc}.${defaultDoc === undefined ? '' : ` Default: ${defaultDoc}.`}`
  return text.replaceAll(ON_DEMAND_SENTENCE, '').replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1')
}

/** A map holds environment variables, whose values may be tokens. */
function buildMapBlock(variable: Variable, { keyType }: z.ZodRecord): string {
  const { name } = variable
  const { pattern = '', must } = toRule(keyType as z.ZodType)
  return block(
    `variable "${name}"`,
    {
      description: formatDescription(variable),
      type: new Expression('map(string)'),
      default: new Expression('{}'),
      nullable: false,
      sensitive: true,
    },
    block('validation', {
      condition: new Expression(`alltrue([for key in keys(var.${name}) : can(regex(${quote(pattern)}, key))])`),
      error_message: `Each name in ${name} ${must}.`,
    }),
  )
}

function buildScalarBlock(variable: Variable): string {
  const { name, schema, default: defaultValue, isRequired = false } = variable
  const rule = toRule(schema)
  const isNullable = defaultValue === undefined && !isRequired
  const attributes = {
    description: formatDescription(variable),
    type: new Expression(
      { string: 'string', integer: 'number', number: 'number', boolean: 'bool' }[rule.type ?? ''] ?? 'any',
    ),
    default: isRequired ? undefined : (defaultValue ?? null),
    nullable: isNullable ? undefined : false,
  }

  const condition = buildCondition(`var.${name}`, rule)
  if (condition === undefined) {
    return block(`variable "${name}"`, attributes)
  }

  // The `on-demand` profile has a dedicated error message, so exclude it from this one.
  const fullCondition = name === 'profile' ? `var.profile == "on-demand" || ${condition}` : condition
  const validation = block('validation', {
    condition: new Expression(isNullable ? `var.${name} == null ? true : ${fullCondition}` : fullCondition),
    error_message: new Expression(
      `${quote(`${name} ${rule.must}. Received: `).slice(0, -1)}\${jsonencode(var.${name})}."`,
    ),
  })
  return block(`variable "${name}"`, attributes, ...(name === 'profile' ? [onDemandValidation] : []), validation)
}

function buildCondition(value: string, { type, values, pattern, minimum, maximum }: Rule): string | undefined {
  if (values !== undefined) {
    return `contains(${print(values)}, ${value})`
  }
  if (pattern !== undefined) {
    return `can(regex(${quote(pattern)}, ${value}))`
  }
  if (minimum === undefined) {
    return undefined
  }
  return `${value} >= ${minimum} && ${value} <= ${String(maximum)}${type === 'integer' ? ` && floor(${value}) == ${value}` : ''}`
}
