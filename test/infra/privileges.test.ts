import type { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { OutboxRelay } from '../../lib/index.js'
import { getFunctionEnvironment, exampleTemplate, otherStack, getResourcesByType, userSecretArn } from './synthesis.js'

interface Statement {
  readonly Effect: string
  readonly Action: string | readonly string[]
  readonly Resource: unknown
  readonly Condition?: unknown
}

const cluster = 'arn:aws:rds:eu-central-1:111122223333:cluster:orders'
const secret = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:orders-outbox-a1B2c3'

/** Lists every role's statements and managed policies as `role: actions on resource [if condition]`. */
function listPermissions(template: Template): string[] {
  const roleStatements: [string, Statement][] = []
  for (const [id, { Properties }] of Object.entries(getResourcesByType(template, 'AWS::IAM::Role'))) {
    for (const policy of (Properties.Policies ?? []) as readonly {
      readonly PolicyDocument: { readonly Statement: readonly Statement[] }
    }[]) {
      for (const statement of policy.PolicyDocument.Statement) {
        roleStatements.push([id, statement])
      }
    }
    for (const managed of (Properties.ManagedPolicyArns ?? []) as readonly unknown[]) {
      roleStatements.push([id, { Effect: 'Allow', Action: 'managed policy', Resource: managed }])
    }
  }

  for (const { Properties } of Object.values(getResourcesByType(template, 'AWS::IAM::Policy'))) {
    const roles = Properties.Roles as readonly { readonly Ref: string }[]
    const { Statement } = Properties.PolicyDocument as { readonly Statement: readonly Statement[] }
    for (const { Ref } of roles) {
      for (const statement of Statement) {
        roleStatements.push([Ref, statement])
      }
    }
  }

  return roleStatements.map(([role, { Effect, Action, Resource, Condition }]) => {
    const actions = typeof Action === 'string' ? Action : Action.join(' ')
    const condition = Condition === undefined ? '' : ` if ${JSON.stringify(Condition)}`
    return `${withoutHash(role)}: ${Effect === 'Allow' ? '' : `${Effect} `}${actions} on ${formatResource(Resource)}${condition}`
  })
}

const withoutHash = (logicalId: string): string => logicalId.replace(/[0-9A-F]{8}$/, '')

function formatResource(resource: unknown): string {
  if (typeof resource === 'string') {
    return resource
  }
  if (Array.isArray(resource)) {
    return resource.map(formatResource).join(' + ')
  }

  const reference = resource as {
    readonly Ref?: string
    readonly 'Fn::GetAtt'?: readonly [string, string]
    readonly 'Fn::Join'?: readonly [string, readonly unknown[]]
  }
  if (reference.Ref !== undefined) {
    return withoutHash(reference.Ref)
  }
  if (reference['Fn::GetAtt'] !== undefined) {
    return withoutHash(reference['Fn::GetAtt'][0])
  }
  if (reference['Fn::Join'] !== undefined) {
    return reference['Fn::Join'][1].map(formatResource).join('')
  }
  return JSON.stringify(resource)
}

let fullTemplate: Template | undefined
const getFullTemplate = (): Template => (fullTemplate ??= exampleTemplate({ canary: 'on' }))

const log = (name: string) => `Outbox${name}Role: logs:CreateLogStream logs:PutLogEvents on Outbox${name}Logs`
const failures = (name: string) => `Outbox${name}Role: sqs:SendMessage on OutboxFailedInvocations`

describe("the stack's IAM permissions", () => {
  it('each role has exactly the expected actions and resources', () => {
    expect(listPermissions(getFullTemplate()).sort()).toEqual(
      [
        log('Relay'),
        `OutboxRelayRole: rds-data:ExecuteStatement on ${cluster}`,
        `OutboxRelayRole: secretsmanager:GetSecretValue on OutboxUsersRelay`,
        'OutboxRelayRole: events:PutEvents events:DescribeEventBus on arn:aws:events:eu-central-1:111122223333:event-bus/orders',
        'OutboxRelayRole: sqs:SendMessage sqs:GetQueueAttributes on arn:aws:sqs:eu-central-1:111122223333:billing',
        'OutboxRelayRole: sqs:SendMessage sqs:GetQueueAttributes on arn:aws:sqs:eu-central-1:111122223333:shipping.fifo',
        failures('Relay'),
        'OutboxRelayRole: lambda:InvokeFunction on OutboxRelayFunction + OutboxHelperFunction',
        'OutboxCleanupRole: lambda:InvokeFunction on OutboxCleanupFunction',
        log('Cleanup'),
        `OutboxCleanupRole: rds-data:ExecuteStatement on ${cluster}`,
        `OutboxCleanupRole: secretsmanager:GetSecretValue on OutboxUsersCleanup`,
        failures('Cleanup'),
        log('Monitor'),
        `OutboxMonitorRole: rds-data:ExecuteStatement on ${cluster}`,
        `OutboxMonitorRole: secretsmanager:GetSecretValue on OutboxUsersMonitor`,
        log('Canary'),
        `OutboxCanaryRole: rds-data:ExecuteStatement on ${cluster}`,
        `OutboxCanaryRole: secretsmanager:GetSecretValue on OutboxUsersCanary`,
        log('Migrate'),
        failures('Migrate'),
        `OutboxMigrateRole: rds-data:BeginTransaction rds-data:ExecuteStatement rds-data:CommitTransaction rds-data:RollbackTransaction on ${cluster}`,
        `OutboxMigrateRole: secretsmanager:GetSecretValue on ${secret}`,
        ...['Relay', 'Cleanup', 'Monitor', 'Canary'].map(
          (name) =>
            `OutboxMigrateRole: secretsmanager:GetSecretValue secretsmanager:PutSecretValue secretsmanager:UpdateSecretVersionStage on OutboxUsers${name}`,
        ),
        'OutboxRelayScheduleRole: lambda:InvokeFunction on OutboxRelayFunction',
        'OutboxMonitorScheduleRole: lambda:InvokeFunction on OutboxMonitorFunction',
        'OutboxCleanupScheduleRole: lambda:InvokeFunction on OutboxCleanupFunction',
        'OutboxCanaryScheduleRole: lambda:InvokeFunction on OutboxCanaryFunction',
      ].sort(),
    )
  })

  it('access to each customer managed key is restricted with kms:ViaService', () => {
    const key = (id: string) => `arn:aws:kms:eu-central-1:111122223333:key/${id}`
    const template = exampleTemplate({
      cluster: { clusterArn: cluster, secretArn: secret, secretKeyArn: key('secret'), database: 'orders' },
      destinations: {
        bus: { type: 'sqs', queueArn: 'arn:aws:sqs:eu-central-1:111122223333:billing', keyArn: key('queue') },
        topic: { type: 'sns', topicArn: 'arn:aws:sns:eu-central-1:111122223333:news', keyArn: key('topic') },
      },
      routes: [],
      userSecretsKeyArn: key('users'),
    })
    const viaService = (service: string) =>
      ` if {"StringEquals":{"kms:ViaService":"${service}.eu-central-1.amazonaws.com"}}`
    const keys = listPermissions(template).filter((permission) => permission.includes('kms:'))

    expect(keys.sort()).toEqual(
      [
        `OutboxMigrateRole: kms:Decrypt on ${key('secret')}${viaService('secretsmanager')}`,
        `OutboxMigrateRole: kms:Decrypt kms:GenerateDataKey on ${key('users')}${viaService('secretsmanager')}`,
        ...['Relay', 'Cleanup', 'Monitor'].map(
          (name) => `Outbox${name}Role: kms:Decrypt on ${key('users')}${viaService('secretsmanager')}`,
        ),
        `OutboxRelayRole: kms:GenerateDataKey kms:Decrypt on ${key('queue')}${viaService('sqs')}`,
        `OutboxRelayRole: kms:GenerateDataKey kms:Decrypt on ${key('topic')}${viaService('sns')}`,
      ].sort(),
    )
    expect(listPermissions(template)).toContain(
      'OutboxRelayRole: sns:Publish sns:GetTopicAttributes on arn:aws:sns:eu-central-1:111122223333:news',
    )
  })

  it("only this account's Secrets Manager is allowed to invoke the migrate function for rotation", () => {
    const permissions = Object.values(getResourcesByType(getFullTemplate(), 'AWS::Lambda::Permission'))
      .map(({ Properties }) => Properties)
      .filter(({ FunctionName }) => formatResource(FunctionName) === 'OutboxMigrateFunction')

    expect(permissions).toEqual([
      expect.objectContaining({ Principal: 'secretsmanager.amazonaws.com', SourceAccount: '111122223333' }),
    ])
  })

  it("no role's policy contains a wildcard", () => {
    expect(listPermissions(getFullTemplate()).filter((permission) => permission.includes('*'))).toEqual([])
  })

  it("roles can be assumed only by Lambda or this account's EventBridge Scheduler", () => {
    const trust = Object.entries(getResourcesByType(getFullTemplate(), 'AWS::IAM::Role')).map(
      ([id, { Properties }]) => {
        const { Statement } = Properties.AssumeRolePolicyDocument as {
          readonly Statement: readonly {
            readonly Principal: { readonly Service: string }
            readonly Condition?: unknown
          }[]
        }
        return [
          withoutHash(id).endsWith('ScheduleRole'),
          ...Statement.map(({ Principal, Condition }) => [Principal.Service, Condition]),
        ]
      },
    )

    for (const [isSchedule, ...statements] of trust) {
      expect(statements).toEqual(
        isSchedule === true
          ? [['scheduler.amazonaws.com', { StringEquals: { 'aws:SourceAccount': '111122223333' } }]]
          : [['lambda.amazonaws.com', undefined]],
      )
    }
  })
})

describe('grantWrite', () => {
  const getGrantedPermissions = (createSecret: (stack: Stack) => ISecret) => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', {
      cluster: {
        clusterArn: cluster,
        secret: Secret.fromSecretCompleteArn(stack, 'Master', secret),
        database: 'orders',
      },
      destinations: { orders: new Queue(stack, 'Queue') },
    })

    const service = new Role(stack, 'Service', { assumedBy: new ServicePrincipal('ecs-tasks.amazonaws.com') })
    outbox.grantWrite(service, createSecret(stack)).assertSuccess()
    return listPermissions(Template.fromStack(stack)).filter((permission) => permission.startsWith('Service: '))
  }
  const calls =
    'rds-data:BeginTransaction rds-data:ExecuteStatement rds-data:CommitTransaction rds-data:RollbackTransaction rds-data:BatchExecuteStatement'

  it('grants a service access to Data API transactions, its own secret and the relay function', () => {
    const serviceSecretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:order-service-x1Y2z3'

    expect(
      getGrantedPermissions((stack) => Secret.fromSecretCompleteArn(stack, 'Own', serviceSecretArn)).sort(),
    ).toEqual([
      'Service: lambda:InvokeFunction on OutboxRelayFunction',
      `Service: ${calls} on ${cluster}`,
      `Service: secretsmanager:GetSecretValue on ${serviceSecretArn}`,
    ])
  })

  it("grants access to the KMS key of the service's secret only through Secrets Manager", () => {
    const createEncryptedSecret = (stack: Stack) => new Secret(stack, 'Own', { encryptionKey: new Key(stack, 'Key') })

    expect(getGrantedPermissions(createEncryptedSecret).sort()).toEqual([
      'Service: kms:Decrypt on Key if {"StringEquals":{"kms:ViaService":"secretsmanager.eu-central-1.amazonaws.com"}}',
      'Service: lambda:InvokeFunction on OutboxRelayFunction',
      `Service: ${calls} on ${cluster}`,
      'Service: secretsmanager:GetSecretValue on Own',
    ])
  })
})

describe("the functions' database users", () => {
  it('each user has a separate secret with a generated password that rotates every 30 days', () => {
    const template = getFullTemplate()
    const secrets = Object.values(getResourcesByType(template, 'AWS::SecretsManager::Secret')).map(
      ({ Properties }) => Properties,
    )
    expect(secrets.map(({ GenerateSecretString }) => GenerateSecretString)).toEqual(
      ['relay', 'cleanup', 'monitor', 'canary'].map((role) => ({
        SecretStringTemplate: `{"username":"orders_${role}"}`,
        GenerateStringKey: 'password',
        PasswordLength: 40,
        ExcludePunctuation: true,
      })),
    )

    const schedules = Object.values(getResourcesByType(template, 'AWS::SecretsManager::RotationSchedule'))
    expect(
      schedules.map(({ Properties }) => [
        formatResource(Properties.SecretId),
        formatResource(Properties.RotationLambdaARN),
      ]),
    ).toEqual(['Relay', 'Cleanup', 'Monitor', 'Canary'].map((name) => [`OutboxUsers${name}`, 'OutboxMigrateFunction']))
    for (const { Properties, DependsOn } of schedules) {
      expect(Properties).toMatchObject({
        RotateImmediatelyOnUpdate: false,
        RotationRules: { AutomaticallyAfterDays: 30 },
      })
      // Secrets Manager tests the function when the schedule is created, so the users and the permission must exist
      // first.
      expect(DependsOn).toEqual(
        expect.arrayContaining([
          expect.stringMatching(/^OutboxMigration/),
          expect.stringMatching(/^OutboxMigrateFunctionRotationPermission/),
        ]),
      )
    }
  })

  it('passwords are not rotated if passwordRotationDays is 0', () => {
    const template = exampleTemplate({ passwordRotationDays: 0 })

    expect(getResourcesByType(template, 'AWS::SecretsManager::RotationSchedule')).toEqual({})
  })

  it('no canary secret is created if the canary is disabled', () => {
    const template = exampleTemplate({ passwordRotationDays: 0 })

    expect(Object.keys(getResourcesByType(template, 'AWS::SecretsManager::Secret')).map(withoutHash)).toEqual(
      ['Relay', 'Cleanup', 'Monitor'].map((name) => `OutboxUsers${name}`),
    )
  })

  it('each function gets only its own secret ARN, except that the migrate function gets all of them', () => {
    const template = getFullTemplate()
    for (const name of ['Relay', 'Cleanup', 'Monitor', 'Canary']) {
      expect(getFunctionEnvironment(template, `Outbox${name}Function`)).toMatchObject({
        OUTBOX_SECRET_ARN: userSecretArn(name),
      })
    }

    const { OUTBOX_SECRET_ARN, OUTBOX_USER_SECRETS } = getFunctionEnvironment(template, 'OutboxMigrateFunction')
    expect(OUTBOX_SECRET_ARN).toBe(secret)
    expect(JSON.parse(OUTBOX_USER_SECRETS!)).toEqual({
      relay: userSecretArn('Relay'),
      cleanup: userSecretArn('Cleanup'),
      monitor: userSecretArn('Monitor'),
      canary: userSecretArn('Canary'),
    })
  })
})
