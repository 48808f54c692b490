import { canaryPattern } from '../../core/relay/canary.js'
import type { Destinations } from '../../destinations/kinds.js'
import { CONSUMER_TAG, toDeadLetterQueueName, localQueueUrl, queueArn, type ResourcePlan } from '../config/resources.js'
import { ACCOUNT, REGION } from '../protocol/service-call.js'
import type { LocalStackDescription } from './contract.js'
import { INSTALLATION, loginSecretArn } from './database.js'
import type { Services } from './services.js'

/** The name of the function that the doorbell invokes. */
export const RELAY_FUNCTION = 'relay'

export async function createResources({ sqs, sns, eventBridge }: Services, plan: ResourcePlan): Promise<void> {
  for (const [name, queue] of Object.entries(plan.queues)) {
    const tags = plan.consumers.includes(name) ? { [CONSUMER_TAG]: name } : undefined
    await sqs.createQueue(queue, plan.created.get(queue), tags)
  }
  for (const queue of plan.created.keys()) {
    await sqs.createQueue(toDeadLetterQueueName(queue))
  }

  for (const [name, topic] of Object.entries(plan.topics)) {
    await sns.subscribe(await sns.createTopic(topic), queueArn(plan.resourceOf(`${name}-subscriber`)))
  }
  for (const [name, bus] of Object.entries(plan.buses)) {
    eventBridge.createBus(bus, queueArn(plan.resourceOf(`${name}-target`)))
  }
}

/** Routes each bus's canary events back to the canary function, using the same rules as an AWS deployment. */
export function watchBuses({ eventBridge }: Services, destinations: Destinations, source: string): void {
  const functionArn = `arn:aws:lambda:${REGION}:${ACCOUNT}:function:canary`
  for (const [index, [name, destination]] of Object.entries(destinations).entries()) {
    if (destination.type !== 'eventbridge') {
      continue
    }
    const pattern = canaryPattern({ source, installation: INSTALLATION, destination: name, format: destination.format })
    eventBridge.createRule(destination.eventBusName, `canary-${index}`, pattern, functionArn)
  }
}

export function describeStack(
  { endpoint }: Services,
  plan: ResourcePlan,
  {
    resourceArn,
    database,
    schema,
    databaseUrl,
  }: Pick<LocalStackDescription, 'resourceArn' | 'database' | 'schema' | 'databaseUrl'>,
): LocalStackDescription {
  const topics = Object.entries(plan.destinations).flatMap(([name, destination]) =>
    destination.type === 'sns' ? [[name, destination.topicArn] as const] : [],
  )

  return {
    ready: true,
    pid: process.pid,
    endpoint: endpoint.url,
    region: REGION,
    resourceArn,
    secretArn: loginSecretArn('owner'),
    database,
    schema,
    databaseUrl,
    relayFunctionName: RELAY_FUNCTION,
    eventBusName: Object.values(plan.buses)[0] ?? 'default',
    queues: Object.fromEntries(
      Object.entries(plan.queues).map(([name, queue]) => [name, localQueueUrl(endpoint.url, queue)]),
    ),
    topics: Object.fromEntries(topics),
  }
}
