// The CloudFormation properties that the check reads, after their references are resolved.

export interface Statement {
  readonly Effect: 'Allow' | 'Deny'
  readonly Action: string | readonly string[]
  readonly Resource?: string | readonly string[]
  readonly Principal?: unknown
  readonly Condition?: unknown
}

interface PolicyDocument {
  readonly Statement: readonly Statement[]
}

interface Policy {
  readonly PolicyDocument: PolicyDocument
}

interface DeadLetterConfig {
  readonly Arn?: string
}

export interface PropertiesByType {
  'AWS::CloudWatch::Alarm': { AlarmActions?: string[]; OKActions?: string[] }
  'AWS::Events::Rule': { Targets: { Arn: string; DeadLetterConfig?: DeadLetterConfig }[] }
  'AWS::IAM::ManagedPolicy': Policy & { Roles: string[] }
  'AWS::IAM::Policy': Policy & { Roles: string[] }
  'AWS::IAM::Role': { AssumeRolePolicyDocument: PolicyDocument; Policies?: Policy[]; ManagedPolicyArns?: string[] }
  'AWS::KMS::Key': { KeyPolicy: PolicyDocument }
  'AWS::Lambda::EventInvokeConfig': {
    FunctionName: string
    DestinationConfig?: { OnFailure?: { Destination: string } }
  }
  'AWS::Lambda::EventSourceMapping': { FunctionName: string; EventSourceArn: string }
  'AWS::Lambda::Function': {
    Role: string
    Environment?: { Variables: Record<string, string> }
    LoggingConfig?: { LogGroup?: string }
    DeadLetterConfig?: { TargetArn: string }
  }
  'AWS::Lambda::Permission': {
    FunctionName: string
    Action: string
    Principal: string
    SourceArn?: string
    SourceAccount?: string
  }
  'AWS::Scheduler::Schedule': { GroupName?: string; Target: { Arn: string; RoleArn: string } }
  'AWS::SecretsManager::RotationSchedule': { SecretId: string; RotationLambdaARN: string }
  'AWS::SecretsManager::Secret': { SecretString?: string; KmsKeyId?: string }
  'AWS::SNS::Subscription': {
    Protocol: string
    TopicArn: string
    Endpoint: string
    RedrivePolicy?: { deadLetterTargetArn: string }
  }
  'AWS::SNS::TopicPolicy': Policy & { Topics: string[] }
  'AWS::SQS::Queue': { RedrivePolicy?: { deadLetterTargetArn: string } }
  'AWS::SQS::QueuePolicy': Policy & { Queues: string[] }
  'Custom::Trigger': { ServiceToken: string; HandlerArn: string }
}

/** The properties that name the key of a secret, queue or topic. */
export interface KeyProperties {
  readonly KmsKeyId?: string
  readonly KmsMasterKeyId?: string
}
