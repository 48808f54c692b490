// A named import that an older CDK lacks would fail before cdk-version.ts could report the version.
import * as cdk from 'aws-cdk-lib'
import type { IConstruct } from 'constructs'

/** Tells cdk-nag why one of its rules does not apply to a construct. */
export function acknowledge(scope: IConstruct, id: string, reason: string): void {
  cdk.Validations.of(scope).acknowledge({ id, reason })
}
