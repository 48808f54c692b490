import { z } from 'zod'
import { ConfigurationError } from '../core/model/errors.js'
import { findClosestName } from '../platform/closest-name.js'
import { shorten, showSetting, getValueAtPath, describeRequirement } from './problem.js'

/**
 * Validates user input against a schema.
 *
 * @param name The name to use in errors about the whole value.
 * @param listedIn The document that lists the valid properties. By default, the error lists them.
 * @throws ConfigurationError with a one-line message containing the first invalid property, its value and the allowed
 * values.
 */
export function parseOrThrow<S extends z.ZodType>(
  schema: S,
  value: unknown,
  name: string,
  listedIn?: string,
): z.output<S> {
  const error = (issue: z.core.$ZodRawIssue) => suggestUnknownKeyFix(issue, listedIn)
  const result = schema.safeParse(value, { error })
  if (result.success) {
    return result.data
  }

  // Report unknown keys first because a typo also causes a missing property error.
  const issue = result.error.issues.find(({ code }) => code === 'unrecognized_keys') ?? result.error.issues[0]
  if (issue === undefined) {
    throw new ConfigurationError(name, `${name} is invalid`)
  }
  throw toError(issue, getValueAtPath(value, issue.path), name)
}

/** Hints for properties that only some destination types support. */
const DESTINATION_PROPERTY_HINTS: ReadonlyMap<string, string> = new Map([
  [
    'headers',
    "This destination type does not support headers. The cloudevents format includes the event's headers in the body",
  ],
  ['contentType', 'Only a destination of type kafka, debezium, rabbitmq or webhook supports contentType'],
  ['tombstones', 'Only a destination of type kafka or debezium supports tombstones'],
  ['ownHeaders', "Only a destination of type kafka or debezium can omit the relay's built-in headers"],
  ['messageGroupId', 'Only a destination of type sqs or sns supports message groups'],
  ['sourceByType', 'Only a destination of type eventbridge (a classic bus) supports sourceByType'],
  [
    'source',
    'Set source at the top level of the configuration. To use multiple sources on a classic bus, set sourceByType on its destination',
  ],
])

/** Suggests a fix for an unknown property. */
function suggestUnknownKeyFix({ code, keys, input, inst }: z.core.$ZodRawIssue, listedIn?: string): string | undefined {
  const validKeys = listSchemaKeys(inst)
  // Zod 4.3 reports an unknown key in a partial record as an invalid key.
  const isRecordKey = code === 'invalid_key' && validKeys.length > 0
  if (code !== 'unrecognized_keys' && !isRecordKey) {
    return undefined
  }

  const key = String(isRecordKey ? input : (keys as readonly string[])[0])
  const isDestination = validKeys.includes('format') && validKeys.includes('maxBytes')
  if (isDestination && DESTINATION_PROPERTY_HINTS.has(key)) {
    return DESTINATION_PROPERTY_HINTS.get(key)
  }
  if (key === 'fifo' && validKeys.includes('order')) {
    return 'For FIFO, set order to "fifo"'
  }

  const suggestion = findClosestName(key, validKeys)
  if (suggestion !== undefined) {
    return `Did you mean ${suggestion}?`
  }
  return `Remove it. ${listedIn === undefined ? `Valid properties: ${validKeys.join(', ')}` : `For valid properties, see ${listedIn}`}`
}

function listSchemaKeys(schema: unknown): readonly string[] {
  if (schema instanceof z.ZodObject) {
    return Object.keys(schema.shape)
  }
  return schema instanceof z.ZodRecord && schema.keyType instanceof z.ZodEnum ? schema.keyType.options.map(String) : []
}

function toError(issue: z.core.$ZodIssue, value: unknown, name: string): ConfigurationError {
  const createError = (setting: string, problem: string) => new ConfigurationError(setting, shorten(setting) + problem)
  if (issue.code === 'unrecognized_keys') {
    return createError(
      z.core.toDotPath([...issue.path, ...issue.keys.slice(0, 1)]),
      ` is not a valid property. ${issue.message}`,
    )
  }

  const setting = issue.path.length === 0 ? name : z.core.toDotPath(issue.path)
  if (issue.code === 'invalid_key') {
    const [keyIssue] = issue.issues
    if (keyIssue?.code === 'invalid_value') {
      return createError(setting, ` is not a valid property. ${issue.message}`)
    }
    return createError(setting, `: its name ${keyIssue === undefined ? issue.message : describeRequirement(keyIssue)}`)
  }

  const requirement = describeRequirement(issue)
  if (value === undefined) {
    return createError(setting, ` is missing. It ${requirement}`)
  }
  // Omit the value because it may contain the collector's API key.
  if (issue.path[0] === 'openTelemetry') {
    return createError(setting, ` ${requirement}`)
  }
  return createError(setting, ` ${requirement}. Received: ${showSetting(setting, value)}`)
}
