import { once } from 'node:events'
import { Agent, type IncomingMessage, request } from 'node:http'
import { json } from 'node:stream/consumers'
import { systemClock } from '../../platform/system-clock.js'
import type { PlainSql } from '../server/contract.js'

interface Message {
  readonly Body: string
  readonly ReceiptHandle: string
}

export interface Consumer {
  /** When each order was first received (`performance.now()`), keyed by order ID. */
  readonly received: ReadonlyMap<number, number>
  /** Returns the latest message and when it was received (`performance.now()`). */
  last(): { readonly body: string; readonly atMs: number } | undefined
  /** Messages are deleted only after they're recorded, so an empty queue means that none is still being processed. */
  isQueueEmpty(): Promise<boolean>
  stop(): Promise<void>
}

const receiverCount = 2
/** The pause after a failed request. */
const pauseMs = 250

/** Starts the demo's consumer, which polls the queue and records orders in the sequence they arrive. */
export function startConsumer(queueUrl: string, database: PlainSql): Consumer {
  const stopController = new AbortController()
  const { signal } = stopController
  const received = new Map<number, number>()
  let lastMessage: ReturnType<Consumer['last']>
  let position = 0

  // Use a dedicated agent because the global agent and `fetch` can send even loopback requests through HTTP_PROXY.
  const agent = new Agent({ keepAlive: true })
  const callSqs = async (operation: string, body: object): Promise<unknown> => {
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `AmazonSQS.${operation}` }
    const httpRequest = request(queueUrl, { method: 'POST', headers, agent, signal }).end(
      JSON.stringify({ QueueUrl: queueUrl, ...body }),
    )
    // Errors after the response has started are thrown when reading the body.
    httpRequest.on('error', () => undefined)
    const [response] = (await once(httpRequest, 'response')) as [IncomingMessage]
    return json(response)
  }

  const receiveBatch = async (): Promise<void> => {
    const response = await callSqs('ReceiveMessage', { MaxNumberOfMessages: 10, WaitTimeSeconds: 1 })
    const { Messages: messages = [] } = response as { readonly Messages?: readonly Message[] }
    if (messages.length === 0) {
      return
    }

    const atMs = performance.now()
    const rows = messages.map(({ Body: body }) => {
      lastMessage = { body, atMs }
      const { orderId } = (JSON.parse(body) as { readonly data: { readonly orderId: number } }).data
      return { place: ++position, orderId }
    })

    const values = rows.map(({ place, orderId }) => `(${place}, ${orderId})`)
    await database.query(`INSERT INTO shop.received (place, order_id) VALUES ${values.join(', ')}`)
    for (const { orderId } of rows) {
      if (!received.has(orderId)) {
        received.set(orderId, atMs)
      }
    }

    const entries = messages.map(({ ReceiptHandle }, index) => ({ Id: String(index), ReceiptHandle }))
    await callSqs('DeleteMessageBatch', { Entries: entries })
  }

  const receive = async (): Promise<void> => {
    while (!signal.aborted) {
      await receiveBatch().catch(() => systemClock.sleep(pauseMs, signal))
    }
  }
  const receiving = Promise.all(Array.from({ length: receiverCount }, receive))

  return {
    received,
    last: () => lastMessage,
    isQueueEmpty: async () => {
      const names = ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible']
      const response = await callSqs('GetQueueAttributes', { AttributeNames: names })
      const { Attributes: counts } = response as { readonly Attributes?: Readonly<Record<string, string>> }
      return names.every((name) => counts?.[name] === '0')
    },
    stop: async () => {
      stopController.abort()
      await receiving
      agent.destroy()
    },
  }
}
