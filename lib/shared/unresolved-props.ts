// Explains that a prop is invalid because it's a token. Otherwise, the error would describe the token's encoding, such
// as -1.888e+289.
import { type Duration, Token } from 'aws-cdk-lib'
import { z } from 'zod'
import { parseOrThrow } from '../../src/config/parse-or-throw.js'
import { getValueAtPath, throwConfigError } from '../../src/config/problem.js'
import { isKnownString } from './known-string.js'

/** Issues with a value's content. Other issues, such as an ARN instead of a topic, would remain without the token. */
const CONTENT_ISSUES: ReadonlySet<string> = new Set(['invalid_format', 'invalid_value', 'too_big', 'too_small'])

/**
 * Works like `parseOrThrow` and accepts the same values, but reports a rejected token as a token.
 *
 * @param originalProps The props that contain the tokens, if `props` has placeholders instead.
 */
export function parseProps<Schema extends z.ZodType>(
  schema: Schema,
  props: unknown,
  name: string,
  originalProps = props,
): z.output<Schema> {
  checkRejectedTokens(schema.safeParse(props).error?.issues ?? [], originalProps, [])
  return parseOrThrow(schema, props, name)
}

function checkRejectedTokens(issues: readonly z.core.$ZodIssue[], props: unknown, parentPath: PropertyKey[]): void {
  for (const issue of issues) {
    const path = [...parentPath, ...issue.path]
    if (issue.code === 'invalid_union') {
      checkRejectedTokens(issue.errors.flat(), props, path)
    } else if (issue.code === 'invalid_key') {
      checkKnownName(z.core.toDotPath(path), String(path.at(-1)))
    } else if (CONTENT_ISSUES.has(issue.code)) {
      checkKnownValue(z.core.toDotPath(path), getValueAtPath(props, path))
    }
  }
}

/** @throws ConfigurationError if a string, number or `Duration` is a token. */
export function checkKnownValue(setting: string, value: unknown): void {
  if (isToken(value)) {
    throwConfigError(setting, 'is an unresolved token. Specify a value that is known at synthesis')
  }
}

/** @throws ConfigurationError if an entry's name, such as a key of `destinations`, is a token. */
export function checkKnownName(setting: string, name: string): void {
  if (Token.isUnresolved(name)) {
    throwConfigError(setting, 'has an unresolved token as its name. Specify a name that is known at synthesis')
  }
}

function isToken(value: unknown): boolean {
  if (typeof value === 'string') {
    return !isKnownString(value)
  }
  return (value as Partial<Duration> | null | undefined)?.isUnresolved?.() ?? Token.isUnresolved(value)
}
