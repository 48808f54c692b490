import { Stack } from 'aws-cdk-lib'
import type { Alarm } from 'aws-cdk-lib/aws-cloudwatch'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import { Construct, type IConstruct } from 'constructs'
import { comesBefore, resourcesIn, stacksAround } from './other-stacks.js'
import type { AlarmOptions } from '../monitoring/alarm.js'
import { createDeadLetterAlarm } from '../monitoring/alarms.js'
import type { AlarmScopes } from '../monitoring/alarm-scopes.js'
import type { OutboxDashboard } from '../monitoring/dashboard.js'

interface WatchingOutbox {
  readonly construct: Construct
  /** Returns the resources of the app that the outbox refers to. */
  readonly resources: () => readonly IConstruct[]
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
    if (this.#mayDependOnOutbox(queue)) return createDeadLetterAlarm(own(Stack.of(queue)), destination, queue, options)

    // A destination's first alarm keeps the id that it had when there could be only one.
    const scope = this.#withPlainId.has(destination) ? own(scopes.of(destination)) : scopes.of(destination)
    this.#withPlainId.add(destination)
    const alarm = createDeadLetterAlarm(scope, destination, queue, options)
    dashboard?.addAlarm(alarm)
    return alarm
  }

  /** References between stacks are known only at synthesis. Until then, a stack that was created later is taken to need the outbox. */
  #mayDependOnOutbox(queue: IQueue): boolean {
    const { construct, resources } = this.outbox
    const [resource] = resourcesIn([queue.queueName, queue.queueUrl])
    if (resource === undefined) return false
    const [theirs = Stack.of(resource), ours = Stack.of(construct)] = [resource, construct].map((one) => stacksAround(one).at(-1))
    if (theirs === ours || comesBefore(theirs, construct, resources())) return false
    const all = construct.node.root.node.findAll()
    return all.indexOf(theirs) > all.indexOf(ours)
  }
}
