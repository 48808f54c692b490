const QUEUE_ARN = /^arn:[a-z-]+:sqs:[a-z\d-]+:(\d{12}):([\w.-]+)$/
const QUEUE_URL = /^https?:\/\/[^/]+\/(\d{12})\/([\w.-]+)$/

/** The parts that a queue's ARN and URL have in common. */
export interface QueueAddress {
  readonly account: string
  readonly name: string
}

/** Returns the account and name in a queue's ARN or URL, or undefined if the text is neither. */
export function parseQueueAddress(address: string): QueueAddress | undefined {
  const [, account, name] = QUEUE_ARN.exec(address) ?? QUEUE_URL.exec(address) ?? []
  return account === undefined || name === undefined ? undefined : { account, name }
}

/** Returns whether two ARNs or URLs in one region refer to the same queue. */
export function isSameQueue(firstAddress: string, secondAddress: string): boolean {
  const first = parseQueueAddress(firstAddress)
  const second = parseQueueAddress(secondAddress)
  return first !== undefined && first.account === second?.account && first.name === second.name
}
