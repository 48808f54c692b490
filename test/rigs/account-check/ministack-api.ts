// Reads the emulated account, including services that this repository has no SDK client for.
import assert from 'node:assert'
import { ListFunctionsCommand, type LambdaClient } from '@aws-sdk/client-lambda'
import { REGION } from '../../../src/local/protocol/service-call.js'

/** MiniStack uses the signature's scope to select a service, but doesn't verify the signature. */
const buildAuthorization = (service: string): string =>
  `AWS4-HMAC-SHA256 Credential=test/20260101/${REGION}/${service}/aws4_request, SignedHeaders=host, Signature=0`

/** Calls a service that uses the query protocol, and returns the XML response. */
export async function callQuery(
  endpoint: string,
  service: string,
  parameters: Readonly<Record<string, string>>,
): Promise<string> {
  const headers = { authorization: buildAuthorization(service) }
  return readBody(await fetch(endpoint, { method: 'POST', headers, body: new URLSearchParams(parameters) }))
}

export async function callJson(endpoint: string, service: string, target: string): Promise<string> {
  const headers = {
    authorization: buildAuthorization(service),
    'content-type': 'application/x-amz-json-1.1',
    'x-amz-target': target,
  }
  return readBody(await fetch(endpoint, { method: 'POST', headers, body: '{}' }))
}

async function callRest(endpoint: string, service: string, resourcePath: string): Promise<string> {
  return readBody(await fetch(endpoint + resourcePath, { headers: { authorization: buildAuthorization(service) } }))
}

async function readBody(response: Response): Promise<string> {
  const body = await response.text()
  assert(response.ok, body)
  return body
}

/** Counts resources using each service's API. A stack's status isn't enough because MiniStack can revive it. */
export async function countResources(endpoint: string): Promise<Readonly<Record<string, number>>> {
  const query = (service: string, Action: string): Promise<string> => callQuery(endpoint, service, { Action })
  const count = async (response: Promise<string>, marker: string): Promise<number> =>
    (await response).split(marker).length - 1

  return {
    clusters: await count(query('rds', 'DescribeDBClusters'), '<DBClusterArn>'),
    instances: await count(query('rds', 'DescribeDBInstances'), '<DBInstanceArn>'),
    snapshots: await count(query('rds', 'DescribeDBClusterSnapshots'), '<DBClusterSnapshotArn>'),
    vpcs: await count(query('ec2', 'DescribeVpcs'), '<vpcId>'),
    roles: await count(query('iam', 'ListRoles'), '<RoleName>'),
    topics: await count(query('sns', 'ListTopics'), '<TopicArn>'),
    alarms: await count(query('monitoring', 'DescribeAlarms'), '<AlarmArn>'),
    queues: await count(callJson(endpoint, 'sqs', 'AmazonSQS.ListQueues'), 'http://'),
    buses: await count(callJson(endpoint, 'events', 'AWSEvents.ListEventBuses'), '"Arn"'),
    secrets: await count(callJson(endpoint, 'secretsmanager', 'secretsmanager.ListSecrets'), '"ARN"'),
    functions: await count(callRest(endpoint, 'lambda', '/2015-03-31/functions'), '"FunctionArn"'),
    mappings: await count(callRest(endpoint, 'lambda', '/2015-03-31/event-source-mappings'), '"UUID"'),
    schedules: await count(callRest(endpoint, 'scheduler', '/schedules'), '"GroupName"'),
  }
}

/** Returns the name of the stack's function whose logical ID starts with `job`. */
export async function getFunctionName(
  lambda: LambdaClient,
  job: 'OutboxMigrate' | 'OutboxMonitor' | 'ServiceWriterUser',
): Promise<string> {
  const { Functions = [] } = await lambda.send(new ListFunctionsCommand())
  const name = Functions.find(({ FunctionName }) => FunctionName?.includes(job))?.FunctionName
  assert(name, `the account has no ${job} function`)
  return name
}
