import { z } from 'zod'
import { arn, property, requireArnOrCreate } from '../shared/config-property.js'
import { isAccessDenied, plainCode } from '../shared/fault-codes.js'
import { commonOptionsOf, commonProperties, defineKind } from '../shared/kind.js'

const configSchema = z.strictObject({
  type: property(z.literal('eventbridge'), 'An event bus', 'required'),
  eventBusArn: property(
    // An `event-busv2` ARN belongs to a different API, which the relay does not support.
    arn(
      /^arn:[^:]+:events:[^:]+:\d{12}:event-bus\/[A-Za-z0-9_./-]+$/,
      'an EventBridge bus (arn:aws:events:<region>:<account>:event-bus/<name>)',
    ),
    'An existing bus',
    'required without `create`',
  ),
  create: property(
    z.strictObject({
      naming: property(
        z.enum(['unique', 'legacy']),
        '`legacy` [keeps the bus](upgrade-format-1.md#the-name-of-a-created-bus) of a format 1 stack. Changing it replaces the bus',
        'unique',
      ),
    }),
    'A new bus: `{}`. It is retained when the stack is deleted',
    'required without `eventBusArn`',
  ),
  ...commonProperties,
})

const settingsSchema = z.strictObject({ type: z.literal('eventbridge'), eventBusName: z.string().min(1), ...commonProperties })

export type EventBridgeDestination = Readonly<z.output<typeof settingsSchema>>

export const eventbridge = defineKind({
  configSchema,
  settingsSchema,
  placeholders: { eventBusName: `arn:aws-us-gov:events:ap-southeast-10:000000000000:event-bus/${'x'.repeat(256)}` },
  checkConfig(config, path) {
    requireArnOrCreate(path, config, 'eventBusArn')
  },
  toSettings: ({ type, eventBusArn, ...config }) =>
    eventBusArn === undefined ? undefined : { type, eventBusName: eventBusArn, ...commonOptionsOf(config) },
  toLocalSettings: ({ type, eventBusArn, ...config }, local) => ({
    type,
    eventBusName: local.bus(eventBusArn),
    ...commonOptionsOf(config),
  }),
  target: ({ eventBusName }) => eventBusName,
  advise: (code, target) =>
    isAccessDenied(plainCode(code)) && /^arn:[^:]+:events:/.test(target)
      ? { kind: 'permission', advice: "grant events:PutEvents to the relay's role, and check the bus policy" }
      : undefined,
})
