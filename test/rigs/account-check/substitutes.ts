// Supplies what MiniStack doesn't do. docs/contributing/test-matrix.md lists these substitutes.
import assert from 'node:assert'
import { randomUUID } from 'node:crypto'
import { DeleteStackCommand, type CloudFormationClient, type DeleteStackInput } from '@aws-sdk/client-cloudformation'
import { InvokeCommand, type LambdaClient } from '@aws-sdk/client-lambda'
import { GetScheduleCommand, ListSchedulesCommand, type SchedulerClient } from '@aws-sdk/client-scheduler'
import { callQuery, getFunctionName } from './ministack-api.js'

/** The report repeats this text. */
export const EMULATION =
  'This run used MiniStack and the local Data API, so its timings say nothing about AWS. The test forced the state ' +
  'of every alarm below, invoked the rotation steps and moved the dead letter.'

/** Invokes the rotation function with the four steps that Secrets Manager would send. */
export async function runRotationSteps(lambda: LambdaClient, SecretId: string): Promise<void> {
  const FunctionName = await getFunctionName(lambda, 'OutboxMigrate')
  const rotation = { SecretId, ClientRequestToken: randomUUID() }
  for (const Step of ['createSecret', 'setSecret', 'testSecret', 'finishSecret']) {
    const { FunctionError, Payload } = await lambda.send(
      new InvokeCommand({ FunctionName, Payload: JSON.stringify({ ...rotation, Step }) }),
    )
    assert(FunctionError === undefined, `${Step} failed: ${Payload?.transformToString()}`)
  }
}

/**
 * MiniStack's CloudFormation ignores `FifoTopic`, so the topic would drop each message's group. Returns whether the
 * topic exists yet.
 */
export async function enableFifoTopic(endpoint: string): Promise<boolean> {
  const topics = await callQuery(endpoint, 'sns', { Action: 'ListTopics' })
  const TopicArn = /<TopicArn>([^<]+\.fifo)</.exec(topics)?.[1]
  if (TopicArn === undefined) {
    return false
  }

  const attribute = { AttributeName: 'FifoTopic', AttributeValue: 'true' }
  await callQuery(endpoint, 'sns', { Action: 'SetTopicAttributes', TopicArn, ...attribute })
  return true
}

/** Sends the request that's stored in the expiry schedule, because MiniStack can't call CloudFormation from one. */
export async function sendExpiryRequest(
  scheduler: SchedulerClient,
  cloudFormation: CloudFormationClient,
): Promise<void> {
  const { Schedules = [] } = await scheduler.send(new ListSchedulesCommand())
  const expiry = Schedules.find(({ Target }) => Target?.Arn?.endsWith(':aws-sdk:cloudformation:deleteStack'))
  assert(expiry, 'the account has no schedule that deletes a stack')

  const { Target } = await scheduler.send(new GetScheduleCommand({ Name: expiry.Name }))
  await cloudFormation.send(new DeleteStackCommand(JSON.parse(Target?.Input ?? '') as DeleteStackInput))
}
