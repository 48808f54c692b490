import type { Construct, IConstruct } from 'constructs'

/** The properties of a ConsumerQueue that are checked against the app's outboxes. */
export interface Consumer {
  readonly construct: Construct
  /** The ARN of the bus or topic that the consumer subscribes to. */
  readonly fromArn: string
  readonly queueArn: string
  readonly order: 'fifo' | 'standard'
  readonly handler: IConstruct
  readonly types: readonly string[]
  /** The sources that the consumer's rule accepts, or undefined if it accepts every source. */
  readonly sources: readonly string[] | undefined
  /** The time from a failing message's first attempt to its last. */
  readonly retrySeconds: number
}

/** The registered consumers, by app. */
const consumers = new WeakMap<IConstruct, readonly Consumer[]>()

export function registerConsumer(construct: Construct, subscription: Omit<Consumer, 'construct'>): void {
  const { root } = construct.node
  const registered = consumers.get(root) ?? []
  consumers.set(root, [...registered, { ...subscription, construct }])
}

/** Returns all ConsumerQueues in a construct's app. */
export function listConsumers({ node }: IConstruct): readonly Consumer[] {
  return consumers.get(node.root) ?? []
}

/** The location of the inbox that a function's `DataApiUser` can write to. */
export interface Inbox {
  readonly clusterArn: string
  readonly database: string
  readonly schema: string
}

/** The registered inboxes, by function. */
const inboxes = new WeakMap<IConstruct, Inbox>()

export function registerInbox(handler: IConstruct, inbox: Inbox): void {
  inboxes.set(handler, inbox)
}

export function findInbox(handler: IConstruct): Inbox | undefined {
  return inboxes.get(handler)
}
