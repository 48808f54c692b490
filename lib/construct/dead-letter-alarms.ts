import { CfnResource, Stack } from 'aws-cdk-lib'
import type { Alarm } from 'aws-cdk-lib/aws-cloudwatch'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import { Construct } from 'constructs'
import { refuse } from '../../src/config/problem.js'
import { atSynthesis } from '../shared/resource-policy.js'
import { comesBefore, resourcesIn, stacksAround } from './other-stacks.js'
import type { AlarmOptions } from '../monitoring/alarm.js'
import { createDeadLetterAlarm } from '../monitoring/alarms.js'
import type { AlarmScopes } from '../monitoring/alarm-scopes.js'
import type { OutboxDashboard } from '../monitoring/dashboard.js'

interface WatchingOutbox {
  readonly construct: Construct
  readonly scopes: AlarmScopes
  readonly options: AlarmOptions
  readonly dashboard: OutboxDashboard | undefined
}

/** Keeps one alarm for each dead-letter queue of a destination, in a stack that may refer to both the queue and the topic. */
export class DeadLetterAlarms {
  readonly #alarms = new Map<string, Map<IQueue, Alarm>>()
  readonly #withPlainId = new Set<string>()

  constructor(private readonly outbox: WatchingOutbox) {}

  add(destination: string, queue: IQueue): Alarm {
    const alarms = this.#alarms.get(destination) ?? new Map<IQueue, Alarm>()
    const alarm = alarms.get(queue) ?? this.#create(destination, queue)
    this.#alarms.set(destination, alarms.set(queue, alarm))
    return alarm
  }

  #create(destination: string, queue: IQueue): Alarm {
    const { scopes, options, dashboard } = this.outbox
    const own = (parent: Construct): Construct =>
      new Construct(parent, `DeadLetters-${destination}-${queue.node.addr.slice(2, 10)}`)
    // The dashboard cannot show this alarm, because it would refer back to the consumer's stack.
    if (this.#dependsOnOutbox(queue)) return createDeadLetterAlarm(own(Stack.of(queue)), destination, queue, options)

    // A destination's first alarm keeps the id that it had when there could be only one.
    const scope = this.#withPlainId.has(destination) ? own(scopes.of(destination)) : scopes.of(destination)
    this.#withPlainId.add(destination)
    const alarm = createDeadLetterAlarm(scope, destination, queue, options)
    dashboard?.addAlarm(alarm)
    atSynthesis(alarm, () => {
      if (!this.#dependsOnOutbox(queue)) return
      const problem = `was called for ${queue.node.path} before that stack used the outbox's, so the two stacks would need each other`
      refuse('addDeadLetterAlarm', `${problem}. Call it after the consumer's rule or subscription`)
    })
    return alarm
  }

  /**
   * Tells whether the queue's stack is certain to be deployed after the outbox's. An alarm in the outbox's stack would then make
   * a cycle, so no deployed alarm moves. Properties are not resolved, because that would freeze their lazy values.
   */
  #dependsOnOutbox(queue: IQueue): boolean {
    const [resource] = resourcesIn([queue.queueName, queue.queueUrl])
    if (resource === undefined) return false
    const [theirs, ours] = [resource, this.outbox.construct].map((one) => stacksAround(one).at(-1))
    if (theirs === undefined || ours === undefined || theirs === ours) return false
    const properties = theirs.node
      .findAll()
      .flatMap((one): unknown[] => (CfnResource.isCfnResource(one) ? Object.values(one) : []))
    return comesBefore(ours, resource, resourcesIn(properties.filter((value) => typeof value === 'string')))
  }
}
