// Supplies what MiniStack doesn't do. docs/contributing/test-matrix.md lists these substitutes.
import assert from 'node:assert'
import { randomUUID } from 'node:crypto'
import { DeleteStackCommand, type CloudFormationClient, type DeleteStackInput } from '@aws-sdk/client-cloudformation'
import { InvokeCommand, type LambdaClient } from '@aws-sdk/client-lambda'
import { GetScheduleCommand, ListSchedulesCommand, type SchedulerClient } from '@aws-sdk/client-scheduler'
import { callQuery, getFunctionName } from './ministack-api.js'

/** Invokes the rotation function with the four steps that Secrets Manager would send. */
export async function runRotationSteps(lambda: LambdaClient, SecretId: string): Promise<void> {
  const FunctionName = await getFunctionName(lambda, 'Migrate')
  const rotation = { SecretId, ClientRequestToken: randomUUID() }
  for (const Step of ['createSecret', 'setSecret', 'testSecret', 'finishSecret']) {
    const { FunctionError, Payload } = await lambda.send(
      new InvokeCommand({ FunctionName, Payload: JSON.stringify({ ...rotation, Step }) }),
    )
    assert(FunctionError === undefined, `${Step} failed: ${Payload?.transformToString()}`)
  }
}

/**
 * Invokes the monitor, and puts the queue's "Backlog age" alarm into the `ALARM` state if the metric in the monitor's
 * log exceeds the alarm's threshold. Returns whether it did.
 */
export async function evaluateBacklogAlarm(lambda: LambdaClient, endpoint: string): Promise<boolean> {
  const alarms = (await callQuery(endpoint, 'monitoring', { Action: 'DescribeAlarms' })).split('<AlarmName>')
  const alarm = alarms.find((xml) => /^[^<]*BacklogAgeAlarmevents/.test(xml))
  assert(alarm, 'the queue has no "Backlog age" alarm')
  const AlarmName = alarm.slice(0, alarm.indexOf('<'))
  const threshold = Number(/<Threshold>([^<]+)/.exec(alarm)?.[1])

  const FunctionName = await getFunctionName(lambda, 'Monitor')
  const { LogResult = '' } = await lambda.send(new InvokeCommand({ FunctionName, Payload: '{}', LogType: 'Tail' }))
  const lines = Buffer.from(LogResult, 'base64').toString().split('\n')
  const metrics = lines.find((line) => line.includes('"destination":"events"') && line.includes('"BacklogAge":'))
  const backlogAge = Number(/"BacklogAge":([\d.]+)/.exec(metrics ?? '')?.[1])

  const isBreaching = backlogAge > threshold
  if (isBreaching) {
    const state = { AlarmName, StateValue: 'ALARM', StateReason: `BacklogAge is ${backlogAge}` }
    await callQuery(endpoint, 'monitoring', { Action: 'SetAlarmState', ...state })
  }
  return isBreaching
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
