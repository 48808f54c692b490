import { Duration, Size } from 'aws-cdk-lib'
import { type IKey, Key } from 'aws-cdk-lib/aws-kms'
import { Tracing } from 'aws-cdk-lib/aws-lambda'
import type { RetentionDays } from 'aws-cdk-lib/aws-logs'
import { type ITopic, Topic } from 'aws-cdk-lib/aws-sns'
import type { Construct } from 'constructs'
import { z } from 'zod'
import type { StackSetting, StackSettings } from '../../src/config/stack-settings.js'
import { capitalizeName } from '../../src/platform/text.js'

/** Recognizes a CDK object by a member. `instanceof` would fail if several copies of the CDK are installed. */
export function withMember(member: string, message: string): z.ZodType {
  return z.custom((value) => typeof value === 'object' && value !== null && member in value, message)
}

export const cdkConnectionsSchema = withMember(
  'allowTo',
  'must be a Connections object, such as securityGroup.connections',
)

export const cdkSecretSchema = withMember(
  'secretArn',
  'must be a CDK secret, such as Secret.fromSecretCompleteArn(this, "Secret", "<ARN>")',
)

export const cdkKeySchema = withMember('keyArn', 'must be a key, such as new Key(this, "Key")')

export const cdkTopicSchema = withMember('topicArn', 'must be a topic, such as new Topic(this, "Alarms")')

export const cdkFunctionSchema = withMember(
  'addEnvironment',
  'must be a function that this app creates, such as a NodejsFunction',
)

interface PropType {
  /** Validates the type of the prop. */
  readonly schema: z.ZodType
  /** Converts a configuration file value to a CDK prop. For an ARN, imports the resource into `scope` as `id`. */
  fromFile(value: never, scope: Construct, id: string): unknown
}

export const duration = withMember('toSeconds', 'must be a Duration, such as Duration.minutes(5)')

const cdkSwitchSchema = z.literal([true, false, 'on', 'off'], 'must be true or false')

/** Switches accept either a boolean, like other CDK props, or `on` and `off`, like the configuration file. */
export const isOn = (value: boolean | 'on' | 'off' | undefined): boolean => value === true || value === 'on'

const propTypes = {
  switch: { schema: cdkSwitchSchema, fromFile: (state: 'on' | 'off'): boolean | 'on' | 'off' => state },
  seconds: { schema: duration, fromFile: (seconds: number): Duration => Duration.seconds(seconds) },
  minutes: { schema: duration, fromFile: (minutes: number): Duration => Duration.minutes(minutes) },
  // Convert to seconds because the configuration file allows fractional days.
  days: { schema: duration, fromFile: (days: number): Duration => Duration.seconds(Math.round(days * 86_400)) },
  mebibytes: {
    schema: withMember('toMebibytes', 'must be a Size, such as Size.mebibytes(512)'),
    fromFile: (mebibytes: number): Size => Size.mebibytes(mebibytes),
  },
  // The value of each member of RetentionDays is its number of days.
  logRetention: { schema: z.number(), fromFile: (days: RetentionDays): RetentionDays => days },
  tracing: {
    schema: z.enum(Tracing),
    fromFile: (state: string): Tracing => (state === 'on' ? Tracing.ACTIVE : Tracing.DISABLED),
  },
  key: {
    schema: cdkKeySchema,
    fromFile: (arn: string, scope: Construct, id: string): IKey => Key.fromKeyArn(scope, id, arn),
  },
  topic: {
    schema: cdkTopicSchema,
    fromFile: (arn: string, scope: Construct, id: string): ITopic => Topic.fromTopicArn(scope, id, arn),
  },
  // Skip the file's range and format checks for these types because they would reject tokens.
  number: { schema: z.number(), fromFile: (value: number): number => value },
  text: { schema: z.string(), fromFile: (value: string): string => value },
} satisfies Record<NonNullable<StackSetting['propType']>, PropType>

type PropValue<Setting extends StackSetting> = Setting extends { propType: infer Type extends keyof typeof propTypes }
  ? ReturnType<(typeof propTypes)[Type]['fromFile']>
  : z.output<Setting['schema']>

/** The construct's props for a table of settings. */
export type SettingProps<Settings extends StackSettings> = {
  readonly [Name in keyof Settings]?: PropValue<Settings[Name]>
}

/** Returns the validation schemas, keyed by prop name. */
export function buildPropSchemas<Settings extends StackSettings>(
  settings: Settings,
): Record<keyof Settings, z.ZodType> {
  const entries = Object.entries(settings).map(([name, { propType, schema }]) => [
    name,
    (propType === undefined ? schema : propTypes[propType].schema).optional(),
  ])
  return Object.fromEntries(entries) as Record<keyof Settings, z.ZodType>
}

/**
 * Converts a section of the configuration file to props. The id of an imported resource is `idPrefix` and the prop's
 * name.
 */
export function propsFromFile<Settings extends StackSettings>(
  scope: Construct,
  settings: Settings,
  section: Readonly<Record<string, unknown>>,
  idPrefix = '',
): SettingProps<Settings> {
  const entries = Object.entries(settings).map(([name, { fileKey = name, propType }]) => {
    const value = section[fileKey]
    if (value === undefined || propType === undefined) {
      return [name, value]
    }
    return [name, propTypes[propType].fromFile(value as never, scope, idPrefix + capitalizeName(name))]
  })
  return Object.fromEntries(entries) as SettingProps<Settings>
}
