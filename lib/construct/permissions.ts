import { PolicyStatement, Effect, type IRole, Policy } from 'aws-cdk-lib/aws-iam'
import type { IFunction } from 'aws-cdk-lib/aws-lambda'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import type { Construct } from 'constructs'
import { keyPermissions } from '../shared/key-permissions.js'

/** The calls of a transaction. */
export const transactionCalls = [
  'rds-data:BeginTransaction',
  'rds-data:ExecuteStatement',
  'rds-data:CommitTransaction',
  'rds-data:RollbackTransaction',
]

/** Returns the minimum permissions for logging in with one secret: through the Data API of a cluster, or else directly. */
export function databasePermissions(
  clusterArn: string | undefined,
  secret: ISecret,
  actions: readonly string[],
): readonly PolicyStatement[] {
  return [
    ...(clusterArn === undefined ? [] : [new PolicyStatement({ actions: [...actions], resources: [clusterArn] })]),
    // the Data API reads the secret in the caller's name
    ...secretPermissions(secret, ['secretsmanager:GetSecretValue'], ['kms:Decrypt']),
  ]
}

/** Returns permissions on one secret, and on its customer managed key when used through Secrets Manager. */
export function secretPermissions(
  secret: ISecret,
  actions: readonly string[],
  keyActions: readonly string[],
): readonly PolicyStatement[] {
  // The ARN of a secret that was imported by its name lacks the random suffix.
  const resources = [secret.secretArn, ...(secret.secretFullArn === undefined ? [`${secret.secretArn}-??????`] : [])]
  return [
    new PolicyStatement({ actions: [...actions], resources }),
    ...keyPermissions(secret.encryptionKey, keyActions, `secretsmanager.${secret.env.region}.amazonaws.com`),
  ]
}

const actions = [
  'ec2:AssignPrivateIpAddresses',
  'ec2:CreateNetworkInterface',
  'ec2:DeleteNetworkInterface',
  'ec2:DescribeNetworkInterfaces',
  'ec2:DescribeSubnets',
  'ec2:UnassignPrivateIpAddresses',
]

/** Lets Lambda attach a function to a VPC. The function's own code, whose calls carry its ARN, is denied the same actions. */
export function networkPermissions(): readonly PolicyStatement[] {
  const conditions = { ArnLike: { 'lambda:SourceFunctionArn': 'arn:*:lambda:*:*:function:*' } }
  return [
    new PolicyStatement({ actions, resources: ['*'] }),
    new PolicyStatement({ effect: Effect.DENY, actions, resources: ['*'], conditions }),
  ]
}

/** Lets a role invoke functions that run with it. They depend on its default policy, so a statement there would be a cycle. */
export function createInvokePolicy(scope: Construct, role: IRole, functions: readonly IFunction[]): Policy {
  const resources = functions.map(({ functionArn }) => functionArn)
  return new Policy(scope, 'InvokePolicy', {
    roles: [role],
    statements: [new PolicyStatement({ actions: ['lambda:InvokeFunction'], resources })],
  })
}
