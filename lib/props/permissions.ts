import { PolicyStatement, Effect, type IRole, Policy } from 'aws-cdk-lib/aws-iam'
import type { IFunction } from 'aws-cdk-lib/aws-lambda'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import type { Construct } from 'constructs'
import { buildKeyPermissions } from '../shared/key-permissions.js'

/** The Data API actions required to run a transaction. */
export const transactionCalls = [
  'rds-data:BeginTransaction',
  'rds-data:ExecuteStatement',
  'rds-data:CommitTransaction',
  'rds-data:RollbackTransaction',
]

/** Returns the minimum permissions to connect using a secret. Omit `clusterArn` for a direct connection. */
export function buildDatabasePermissions(
  clusterArn: string | undefined,
  secret: ISecret,
  actions: readonly string[],
): readonly PolicyStatement[] {
  const statements: PolicyStatement[] = []
  if (clusterArn !== undefined) {
    statements.push(new PolicyStatement({ actions: [...actions], resources: [clusterArn] }))
  }

  // The Data API reads the secret using the caller's permissions.
  statements.push(...buildSecretPermissions(secret, ['secretsmanager:GetSecretValue'], ['kms:Decrypt']))
  return statements
}

/** Returns permissions on one secret, and on its customer managed key when used through Secrets Manager. */
export function buildSecretPermissions(
  secret: ISecret,
  actions: readonly string[],
  keyActions: readonly string[],
): readonly PolicyStatement[] {
  const resources = [secret.secretArn]
  // If a secret is imported by name, its ARN doesn't include the random suffix.
  if (secret.secretFullArn === undefined) {
    resources.push(`${secret.secretArn}-??????`)
  }

  return [
    new PolicyStatement({ actions: [...actions], resources }),
    ...buildKeyPermissions(secret.encryptionKey, keyActions, `secretsmanager.${secret.env.region}.amazonaws.com`),
  ]
}

/**
 * Allows Lambda to send failed invocations to a queue. The queue only has a KMS key if a property injector added one.
 */
export function buildDeadLetterPermissions({ queueArn, encryptionMasterKey, env }: IQueue): readonly PolicyStatement[] {
  return [
    new PolicyStatement({ actions: ['sqs:SendMessage'], resources: [queueArn] }),
    ...buildKeyPermissions(
      encryptionMasterKey,
      ['kms:GenerateDataKey', 'kms:Decrypt'],
      `sqs.${env.region}.amazonaws.com`,
    ),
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

/** Allows Lambda to attach a function to a VPC, but denies the same actions to the function's code. */
export function buildNetworkPermissions(): readonly PolicyStatement[] {
  const conditions = { ArnLike: { 'lambda:SourceFunctionArn': 'arn:*:lambda:*:*:function:*' } }
  return [
    new PolicyStatement({ actions, resources: ['*'] }),
    new PolicyStatement({ effect: Effect.DENY, actions, resources: ['*'], conditions }),
  ]
}

/** Returns whether `Role.customizeRoles` is in effect, which writes policies to a report instead of the template. */
export function isCustomized({ node }: IRole): boolean {
  return node.tryGetContext('@aws-cdk/iam:customizeRoles') !== undefined
}

/**
 * Allows a role to invoke functions. Uses a separate policy because functions depend on their role's default policy.
 */
export function createInvokePolicy(scope: Construct, role: IRole, functions: readonly IFunction[]): Policy {
  const resources = functions.map(({ functionArn }) => functionArn)
  const statements = [new PolicyStatement({ actions: ['lambda:InvokeFunction'], resources })]
  const policy = new Policy(scope, 'InvokePolicy', { statements })
  // `Role.customizeRoles` only moves the policy from the template to its report if it's attached this way.
  role.attachInlinePolicy(policy)
  return policy
}
