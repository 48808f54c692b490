// An outbox and a consumer that pass checkov and cdk-nag's HIPAA.Security pack. See docs/guide/policy-checks.md.
import { ConsumerQueue, DataApiUser, OutboxRelay } from 'aurora-outbox-relay/cdk'
import { PropertyInjectors, Validations } from 'aws-cdk-lib'
import * as iam from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import * as lambda from 'aws-cdk-lib/aws-lambda'
import { LogGroup, RetentionDays } from 'aws-cdk-lib/aws-logs'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { EmailSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { Queue, QueueEncryption } from 'aws-cdk-lib/aws-sqs'

/** Adds the outbox and its consumer to a stack. `stockProps` are the props of the consumer's function. */
export const addOutbox = (stack, { cluster, vpc, bus, stockProps }) => {
  // 1. Add a key and a VPC.
  const key = new Key(stack, 'Key', { enableKeyRotation: true })

  // CloudWatch Logs and the functions need the key.
  const logsService = `logs.${stack.region}.amazonaws.com`
  const logs = new iam.ServicePrincipal(logsService).withConditions({
    ArnLike: { 'kms:EncryptionContext:aws:logs:arn': stack.formatArn({ service: 'logs', resource: '*' }) },
  })
  key.grant(logs, 'kms:Encrypt', 'kms:Decrypt', 'kms:ReEncrypt*', 'kms:GenerateDataKey*', 'kms:DescribeKey')
  const useLogKey = new iam.PolicyStatement({
    actions: ['kms:Encrypt', 'kms:Decrypt', 'kms:GenerateDataKey', 'kms:DescribeKey'],
    resources: [key.keyArn],
    conditions: { StringEquals: { 'kms:ViaService': logsService } },
  })

  PropertyInjectors.of(stack).add(
    {
      constructUniqueId: lambda.Function.PROPERTY_INJECTION_ID,
      inject: (props) => ({
        vpc,
        environmentEncryption: key,
        ...props,
        initialPolicy: [useLogKey, ...(props.initialPolicy ?? [])],
      }),
    },
    {
      constructUniqueId: LogGroup.PROPERTY_INJECTION_ID,
      inject: (props) => ({ encryptionKey: key, ...props, retention: RetentionDays.ONE_YEAR }),
    },
    {
      constructUniqueId: Queue.PROPERTY_INJECTION_ID,
      inject: (props) => ({ encryptionMasterKey: key, ...props, encryption: QueueEncryption.KMS }),
    },
  )

  const alarmTopic = new Topic(stack, 'Alarms', { masterKey: key, enforceSSL: true })
  alarmTopic.addSubscription(new EmailSubscription('on-call@example.com'))

  const outbox = new OutboxRelay(stack, 'Outbox', {
    cluster,
    destinations: { bus },
    alarms: { topic: alarmTopic, consumers: { stock: ['OrderPlaced'] } },
    vpc, // required even with the injector
    userSecretsKey: key,
  })

  const handler = new lambda.Function(stack, 'Stock', { ...stockProps, reservedConcurrentExecutions: 5 })
  const user = new DataApiUser(stack, 'StockUser', { cluster, role: 'shop_stock', inbox: true, encryptionKey: key })
  user.attachTo(handler)
  user.node.addDependency(vpc) // deploys the VPC's endpoints first
  new ConsumerQueue(stack, 'StockQueue', { from: bus, events: ['OrderPlaced'], handler, alarmTopic, encryptionKey: key })

  // 2. Reserve concurrency.
  for (const resource of [outbox, user].flatMap(({ node }) => node.findAll())) {
    if (resource instanceof lambda.CfnFunction) {
      resource.reservedConcurrentExecutions ??= 5
    }
  }

  // 3. Suppress the remaining findings.
  const noDlq = 'Unprocessed events stay in the outbox or a queue with a DLQ.'
  const inline = 'Each policy is generated for one role.'
  const network = "Lambda requires these network actions. The function's code is denied them."
  const noRotation = 'DataApiUser does not support rotation.'

  const acknowledge = (scope, rule, reason) => Validations.of(scope).acknowledge({ id: `HIPAA.Security-${rule}`, reason })

  acknowledge(user.secret, 'SecretsManagerRotationEnabled', noRotation)
  for (const scope of [outbox, user, handler]) {
    acknowledge(scope, 'LambdaDLQ', noDlq)
    acknowledge(scope, 'IAMNoInlinePolicy', inline)

    for (const resource of scope.node.findAll()) {
      if (resource instanceof lambda.CfnFunction) {
        resource.addMetadata('checkov', { skip: [{ id: 'CKV_AWS_116', comment: noDlq }] })
      } else if (resource instanceof iam.CfnPolicy && resource.node.path.includes('/Role/DefaultPolicy/')) {
        resource.addMetadata('checkov', { skip: [{ id: 'CKV_AWS_111', comment: network }] })
      }
    }
  }
}
