// Grants and checks an AWS service's access in a KMS key policy.
import { PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import type { CfnKey, IKey } from 'aws-cdk-lib/aws-kms'
import { getFinalProperty, toTemplateJson } from './final-state.js'

/** The actions a service needs to send to an encrypted queue or topic. */
export const SERVICE_KEY_ACTIONS = ['kms:Decrypt', 'kms:GenerateDataKey*'] as const

/** An AWS service that sends on behalf of a resource. */
export interface Sender {
  /** Its principal, such as `sns.amazonaws.com`. */
  readonly service: string
  readonly account: string
  readonly arn?: string | undefined
}

/** Adds the service to a key policy and returns whether it succeeded. */
export function grantServiceKeyAccess(key: IKey, { service, account }: Sender): boolean {
  const statement = new PolicyStatement({
    principals: [new ServicePrincipal(service)],
    actions: [...SERVICE_KEY_ACTIONS],
    resources: ['*'],
    // Use `IfExists` because some services don't pass the source account to KMS, and a denied call would silently drop
    // the message.
    conditions: { StringEqualsIfExists: { 'aws:SourceAccount': account } },
  })
  return key.addToResourcePolicy(statement).statementAdded
}

interface Statement {
  readonly Effect?: unknown
  readonly Principal?: { readonly Service?: unknown }
  readonly Action?: unknown
  readonly Condition?: Readonly<Record<string, object>>
}

/** Evaluates a key policy's Allow statements. Returns `unknown` if in doubt because `no` fails synthesis. */
export function evaluateKeyPolicy(key: CfnKey, { service, account, arn }: Sender): 'yes' | 'no' | 'unknown' {
  // An override may replace the policy or add to it.
  const policies = key.stack.resolve([key.keyPolicy, getFinalProperty(key, 'KeyPolicy')]) as {
    Statement?: Statement | Statement[]
  }[]
  const allowStatements = policies
    .flatMap((policy) => policy.Statement ?? {})
    .filter(({ Effect }: Statement) => Effect !== 'Deny')
  const getServices = ({ Principal }: Statement): unknown[] => [Principal?.Service ?? []].flat()

  const isForOtherServices = (statement: Statement): boolean =>
    !Object.hasOwn(statement.Principal ?? {}, 'Fn::If') &&
    !JSON.stringify(statement.Principal ?? '*').includes('"*"') &&
    getServices(statement).every((name) => typeof name === 'string' && name.split('.')[0] !== service.split('.')[0])
  if (allowStatements.every(isForOtherServices)) {
    return 'no'
  }

  const senderValues = new Set([account, arn].map((value) => toTemplateJson(key, value)))
  const isForSender = (statement: Statement): boolean =>
    getServices(statement).includes(service) &&
    Object.values(statement.Condition ?? {}).every((test) =>
      Object.values(test).every((value) => senderValues.has(JSON.stringify(value))),
    )
  const actions = allowStatements.filter(isForSender).flatMap(({ Action }: Statement) => Action)
  const isAllowed = (action: string): boolean =>
    [action, `${action}*`, 'kms:*'].some((pattern) => actions.includes(pattern))
  return isAllowed('kms:Decrypt') && isAllowed('kms:GenerateDataKey') ? 'yes' : 'unknown'
}
