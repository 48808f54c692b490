// Statements whose removal must fail the check. They show that the requests reach each kind of policy.
import type { AppName } from './apps.js'

export interface Removal {
  readonly description: string
  readonly app: AppName
  /** The logical ID of the role or resource that has the statement, without its hash. */
  readonly owner: string
  /** Text that identifies the statement in its JSON. */
  readonly containing: string
  /** The failure that the check must report without the statement. */
  readonly failure: string
}

export const removals: readonly Removal[] = [
  {
    description: "the alarm topic's statement for CloudWatch",
    app: 'trial',
    owner: 'OutboxAlarmTopic',
    containing: 'cloudwatch.amazonaws.com',
    failure: 'cloudwatch.amazonaws.com must be allowed sns:Publish on OutboxAlarmTopic',
  },
  {
    description: "the grant of a consumer's key to EventBridge",
    app: 'encrypted',
    owner: 'StockKey',
    containing: 'events.amazonaws.com',
    failure: 'events.amazonaws.com must be allowed kms:GenerateDataKey on StockKey',
  },
  {
    description: "the grant of a consumer's key to its handler",
    app: 'encrypted',
    owner: 'StockServiceRole',
    containing: 'kms:Decrypt',
    failure: 'StockServiceRole must be allowed kms:Decrypt on StockKey',
  },
  {
    description: "the grant of a dead-letter queue's key to an operator",
    app: 'encrypted',
    owner: 'OnCall',
    containing: '"Action":"kms:Decrypt"',
    failure: 'OnCall must be allowed kms:Decrypt on DeadLettersKey',
  },
  {
    description: "the relay's iam:PassRole",
    app: 'encrypted',
    owner: 'OutboxRelayRole',
    containing: 'iam:PassRole',
    failure: 'OutboxRelayRole must be allowed iam:PassRole on OutboxWakeUpsRole',
  },
  {
    description: "a destination queue's denial of plain HTTP",
    app: 'encrypted',
    owner: 'Queue',
    containing: 'aws:SecureTransport',
    failure: 'OutboxRelayRole must be denied sqs:SendMessage on Queue',
  },
]
