// Sets the states of the alarms that the account check reads. MiniStack has no metrics from logs or from SQS.
import { InvokeCommand, type LambdaClient } from '@aws-sdk/client-lambda'
import { GetQueueAttributesCommand, GetQueueUrlCommand, type SQSClient } from '@aws-sdk/client-sqs'
import { callJson, callQuery, getFunctionName } from './ministack-api.js'

interface Alarm {
  readonly AlarmName: string
  readonly MetricName: string
  readonly Threshold: number
  readonly Dimensions: readonly { readonly Name: string; readonly Value: string }[]
}

export class AlarmEvaluator {
  readonly #endpoint: string
  readonly #lambda: LambdaClient
  readonly #sqs: SQSClient
  readonly #states = new Map<string, string>()
  /** When each queue was first seen with messages since it was last empty. */
  readonly #occupiedSinceMs = new Map<string, number>()

  constructor(endpoint: string, lambda: LambdaClient, sqs: SQSClient) {
    this.#endpoint = endpoint
    this.#lambda = lambda
    this.#sqs = sqs
  }

  /** Compares one measurement with each alarm's threshold. Unlike CloudWatch, it doesn't wait for further periods. */
  async evaluate(): Promise<void> {
    const monitorLog = await this.#invokeMonitor()
    for (const alarm of await this.#listAlarms()) {
      const value = await this.#measure(alarm, monitorLog)
      if (value !== undefined) {
        await this.#setState(alarm, value)
      }
    }
  }

  async #invokeMonitor(): Promise<string> {
    const FunctionName = await getFunctionName(this.#lambda, 'OutboxMonitor')
    const command = new InvokeCommand({ FunctionName, Payload: '{}', LogType: 'Tail' })
    const { LogResult = '' } = await this.#lambda.send(command)
    return Buffer.from(LogResult, 'base64').toString()
  }

  async #listAlarms(): Promise<readonly Alarm[]> {
    // MiniStack's XML response omits the dimensions.
    const response = await callJson(this.#endpoint, 'monitoring', 'GraniteServiceVersion20100801.DescribeAlarms')
    return (JSON.parse(response) as { readonly MetricAlarms: readonly Alarm[] }).MetricAlarms
  }

  async #measure({ MetricName: metric, Dimensions }: Alarm, monitorLog: string): Promise<number | undefined> {
    const QueueName = Dimensions.find(({ Name }) => Name === 'QueueName')?.Value
    if (QueueName !== undefined) {
      const count = await this.#countMessages(QueueName)
      return metric === 'ApproximateAgeOfOldestMessage' ? this.#estimateAgeSeconds(QueueName, count) : count
    }
    if (metric !== 'BacklogAge' && metric !== 'MissedEvents') {
      return undefined
    }

    const fields = [`"${metric}":`, ...Dimensions.map(({ Name, Value }) => `"${Name}":"${Value}"`)]
    const line = monitorLog.split('\n').find((text) => fields.every((field) => text.includes(field)))
    return line === undefined ? undefined : Number(new RegExp(`"${metric}":([\\d.]+)`).exec(line)?.[1])
  }

  async #countMessages(QueueName: string): Promise<number> {
    const { QueueUrl } = await this.#sqs.send(new GetQueueUrlCommand({ QueueName }))
    const { Attributes = {} } = await this.#sqs.send(
      new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['ApproximateNumberOfMessages'] }),
    )
    return Number(Attributes.ApproximateNumberOfMessages)
  }

  /** Counts only visible messages, so a failing message alone doesn't fire the alarm. It might not on AWS either. */
  #estimateAgeSeconds(queueName: string, count: number): number {
    if (count === 0) {
      this.#occupiedSinceMs.delete(queueName)
      return 0
    }

    const sinceMs = this.#occupiedSinceMs.get(queueName) ?? performance.now()
    this.#occupiedSinceMs.set(queueName, sinceMs)
    return Math.round((performance.now() - sinceMs) / 1000)
  }

  async #setState({ AlarmName, MetricName, Threshold }: Alarm, value: number): Promise<void> {
    const StateValue = value > Threshold ? 'ALARM' : 'OK'
    if (this.#states.get(AlarmName) === StateValue) {
      return
    }

    const StateReason = `Forced by the test because ${MetricName} is ${value}`
    await callQuery(this.#endpoint, 'monitoring', { Action: 'SetAlarmState', AlarmName, StateValue, StateReason })
    this.#states.set(AlarmName, StateValue)
  }
}
