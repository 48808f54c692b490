import { Token } from 'aws-cdk-lib'

/** Returns whether a list's element is known at synthesis. The CDK recognizes a list token only inside a list. */
export function isKnownString(value: string): boolean {
  return !Token.isUnresolved(value) && !Token.isUnresolved([value])
}
