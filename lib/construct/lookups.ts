// The CDK synthesises an app with dummy values to learn what it must look up, and then again with the real ones. That first
// synthesis is never deployed, but if it throws, nothing is looked up.
import { createHash } from 'node:crypto'
import { Stack } from 'aws-cdk-lib'
import type { IConstruct } from 'constructs'
import { z } from 'zod'
import { type StackSettings, stackSettings } from '../../src/config/stack-settings.js'

/** Recognizes a text that contains the dummy value of `StringParameter.valueFromLookup`. */
export function isDummy(value: unknown): value is string {
  return typeof value === 'string' && value.includes('dummy-value-for-')
}

/** Tells whether the CDK has yet to look up a parameter or a database. The dummy values of other lookups are valid. */
export function isLookupPending({ node }: IConstruct): boolean {
  const stacks = node.root.node.findAll().filter((one) => Stack.isStack(one))
  // The CDK has no public way to read this before synthesis.
  const missing = stacks.flatMap((stack) => (Reflect.get(stack, '_missingContext') ?? []) as readonly { provider: string }[])
  return missing.some(({ provider }) => provider === 'ssm' || provider === 'cc-api-provider')
}

/** Returns props in which valid values stand in for those of pending lookups. Without such a lookup, nothing changes. */
export function withoutDummies<Props>(scope: IConstruct, props: Props): Props {
  return isLookupPending(scope) ? (replaceDummies('', props) as Props) : props
}

function replaceDummies(key: string, value: unknown): unknown {
  if (isDummy(value)) return standIn(key, value)
  // A cluster that is being looked up has no security groups yet.
  if (isNotANumber(value) || (key === 'securityGroups' && Array.isArray(value) && value.length === 0)) return undefined
  if (Array.isArray(value)) return value.map((item) => replaceDummies(key, item))
  if (typeof value !== 'object' || value === null || Object.getPrototypeOf(value) !== Object.prototype) return value
  const entries = Object.entries(value).map(([name, item]) => [isDummy(name) ? nameOf(name) : name, replaceDummies(name, item)])
  return Object.fromEntries(entries.filter(([, item]) => item !== undefined))
}

/** Returns a value that the prop accepts, or undefined where its default will do. */
function standIn(key: string, dummy: string): string | undefined {
  if (key === 'clusterArn') return `arn:aws:rds:::cluster:${nameOf(dummy)}`
  const isChoice = (stackSettings as StackSettings)[key]?.schema instanceof z.ZodEnum
  return isChoice ? undefined : nameOf(dummy)
}

/** Each dummy value gets its own name, which is valid for a schema, a host, an installation and a destination. */
function nameOf(dummy: string): string {
  return `lookup${createHash('sha256').update(dummy).digest('hex').slice(0, 8)}`
}

/** Recognizes a number, `Duration` or `Size` that was parsed from a dummy value. */
function isNotANumber(value: unknown): boolean {
  return Number.isNaN((value as { readonly amount?: unknown } | null | undefined)?.amount ?? value)
}
