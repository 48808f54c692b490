// The CDK first synthesizes an app with dummy values to discover its lookups, then again with the real values. The
// first result is never deployed, but it must not throw or the lookups won't run.
import { createHash } from 'node:crypto'
import { Stack } from 'aws-cdk-lib'
import type { IConstruct } from 'constructs'
import { z } from 'zod'
import { type StackSettings, stackSettings } from '../../src/config/stack-settings.js'

/** Returns whether a string contains a dummy value from `StringParameter.valueFromLookup`. */
export function isDummy(value: unknown): value is string {
  return typeof value === 'string' && value.includes('dummy-value-for-')
}

/**
 * Returns whether a parameter or database lookup is pending. Other lookups return dummy values that pass validation.
 */
export function isLookupPending({ node }: IConstruct): boolean {
  const stacks = node.root.node.findAll().filter((construct) => Stack.isStack(construct))
  // Read a private field because the CDK doesn't expose pending lookups before synthesis.
  const pendingLookups = stacks.flatMap(
    (stack) => (Reflect.get(stack, '_missingContext') ?? []) as readonly { provider: string }[],
  )
  return pendingLookups.some(({ provider }) => provider === 'ssm' || provider === 'cc-api-provider')
}

/**
 * Replaces dummy values from pending lookups with valid placeholders. Returns the props unchanged if no lookup is
 * pending.
 */
export function replacePendingLookups<Props>(scope: IConstruct, props: Props): Props {
  return isLookupPending(scope) ? (replacePlaceholders('', props) as Props) : props
}

function replacePlaceholders(key: string, value: unknown): unknown {
  if (isDummy(value)) {
    return findPlaceholder(key, value)
  }
  // Omit numbers parsed from dummy values and the empty security group list of a cluster that's still being looked up.
  if (isNotANumber(value) || (key === 'securityGroups' && Array.isArray(value) && value.length === 0)) {
    return undefined
  }

  if (Array.isArray(value)) {
    return value.map((item) => replacePlaceholders(key, item))
  }
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) {
    return value
  }

  const entries = Object.entries(value).map(([name, item]) => [
    isDummy(name) ? buildPlaceholderName(name) : name,
    replacePlaceholders(name, item),
  ])
  return Object.fromEntries(entries.filter(([, item]) => item !== undefined))
}

/** Returns a valid placeholder for the prop, or undefined to use its default. */
function findPlaceholder(key: string, dummy: string): string | undefined {
  if (key === 'clusterArn') {
    return `arn:aws:rds:::cluster:${buildPlaceholderName(dummy)}`
  }
  const isChoice = (stackSettings as StackSettings)[key]?.schema instanceof z.ZodEnum
  return isChoice ? undefined : buildPlaceholderName(dummy)
}

/** Each dummy value gets its own name, which is valid for a schema, a host, an installation and a destination. */
function buildPlaceholderName(dummy: string): string {
  return `lookup${createHash('sha256').update(dummy).digest('hex').slice(0, 8)}`
}

/** Recognizes a number, `Duration` or `Size` that was parsed from a dummy value. */
function isNotANumber(value: unknown): boolean {
  return Number.isNaN((value as { readonly amount?: unknown } | null | undefined)?.amount ?? value)
}
