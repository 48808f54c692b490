import { PolicyStatement, Effect, type IRole, Policy } from 'aws-cdk-lib/aws-iam'
import type { IFunction } from 'aws-cdk-lib/aws-lambda'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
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

/** Lets Lambda send failed invocations to a queue, which has a key only if a property injector has given it one. */
export function deadLetterPermissions({ queueArn, encryptionMasterKey, env }: IQueue): readonly PolicyStatement[] {
  return [
    new PolicyStatement({ actions: ['sqs:SendMessage'], resources: [queueArn] }),
    ...keyPermissions(encryptionMasterKey, ['kms:GenerateDataKey', 'kms:Decrypt'], `sqs.${env.region}.amazonaws.com`),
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

/** Tells whether `Role.customizeRoles` applies, with which a role's statements go into a report instead of the template. */
export function isCustomized({ node }: IRole): boolean {
  return node.tryGetContext('@aws-cdk/iam:customizeRoles') !== undefined
}

/** Lets a role invoke functions that run with it. They depend on its default policy, so a statement there would be a cycle. */
export function createInvokePolicy(scope: Construct, role: IRole, functions: readonly IFunction[]): Policy {
  const resources = functions.map(({ functionArn }) => functionArn)
  const statements = [new PolicyStatement({ actions: ['lambda:InvokeFunction'], resources })]
  const policy = new Policy(scope, 'InvokePolicy', { statements })
  // With `Role.customizeRoles`, only this way of attaching it reports the statement, and keeps the policy out of the template.
  role.attachInlinePolicy(policy)
  return policy
}
