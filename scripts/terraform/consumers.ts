// Translates the rules for `alarms.consumers` into validation blocks.
import {
  consumerName,
  MAX_CONSUMERS,
  MAX_EVENT_TYPE_BYTES,
  MAX_STORED_TYPE_BYTES,
  STORED_BYTES_PER_TYPE,
} from '../../src/config/expected-consumers.js'
import { CANARY_EVENT_TYPE } from '../../src/core/relay/canary.js'
import { block, Expression, quote } from './hcl.js'
import { toRule } from './rules.js'

/** Terraform counts characters, so measure the Base64 form, which has 4 characters for every 3 bytes. */
const MAX_ENCODED_TYPE_LENGTH = (MAX_EVENT_TYPE_BYTES / 3) * 4

export function buildConsumerValidations(name: string): readonly string[] {
  const { pattern = '', must } = toRule(consumerName)
  const isValidName = `can(regex(${quote(pattern)}, name)) && name != "__proto__"`
  const isValidType = `can(regex("^[^*?]+$", type)) && type != "${CANARY_EVENT_TYPE}" && length(base64encode(type)) <= ${MAX_ENCODED_TYPE_LENGTH}`
  const types = `flatten([for types in var.${name} : types if types != null])`
  const storedBytes = `length(base64encode(jsonencode(${types}))) * 3 / 4 + length(${types}) * ${STORED_BYTES_PER_TYPE}`

  return [
    buildValidation(
      `length(var.${name}) <= ${MAX_CONSUMERS}`,
      `${name} must contain at most ${MAX_CONSUMERS} consumers`,
      `length(var.${name})`,
    ),
    rejectValues(
      `[for name in keys(var.${name}) : name if !(${isValidName})]`,
      `Each name in ${name} ${must}, and must not be __proto__`,
    ),
    rejectValues(
      `[for name, types in var.${name} : name if try(length(types), 0) == 0]`,
      `Each consumer in ${name} must list at least one event type`,
    ),
    rejectValues(
      `[for type in ${types} : type if !try(${isValidType}, false)]`,
      `Each event type in ${name} must be 1 to ${MAX_EVENT_TYPE_BYTES} bytes long, without the wildcards * and ?, and must not be ${CANARY_EVENT_TYPE}`,
    ),
    buildValidation(
      `${storedBytes} <= ${MAX_STORED_TYPE_BYTES}`,
      `The event types in ${name} must take at most ${MAX_STORED_TYPE_BYTES} bytes in the database, so list fewer`,
      storedBytes,
    ),
  ]
}

/** Returns a validation that fails if the expression lists any values, and shows them. */
function rejectValues(invalidValues: string, requirement: string): string {
  return buildValidation(`length(${invalidValues}) == 0`, requirement, `jsonencode(${invalidValues})`)
}

function buildValidation(condition: string, requirement: string, received: string): string {
  return block('validation', {
    condition: new Expression(condition),
    error_message: new Expression(`${quote(`${requirement}. Received: `).slice(0, -1)}\${${received}}."`),
  })
}
