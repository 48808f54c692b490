// A test helper that matches an EventBridge pattern against the events on the local stack's bus.
// See docs/guide/test-your-service.md#test-your-eventbridge-rules.
//
//   npm install --save-dev @aws-sdk/client-eventbridge @aws-sdk/client-sqs
import { EventBridge } from '@aws-sdk/client-eventbridge'
import { SQS } from '@aws-sdk/client-sqs'

/** Creates a rule, and returns a function that receives the events it matched. Set the stack's environment first. */
export async function addRule(name, pattern) {
  const eventBridge = new EventBridge()
  const sqs = new SQS()

  const EventBusName = 'bus' // the local bus is named after its destination
  const { QueueUrl } = await sqs.createQueue({ QueueName: name })
  const Targets = [{ Id: 'queue', Arn: `arn:aws:sqs:us-east-1:000000000000:${name}` }]
  await eventBridge.putRule({ EventBusName, Name: name, EventPattern: JSON.stringify(pattern) })
  await eventBridge.putTargets({ EventBusName, Rule: name, Targets })

  return async () => {
    const { Messages = [] } = await sqs.receiveMessage({ QueueUrl, MaxNumberOfMessages: 10 })
    return Messages.map(({ Body }) => JSON.parse(Body))
  }
}
