import { createServer, type ServerResponse } from 'node:http'
import type { RunTools } from '../../../scripts/support/cleanup.js'
import { listen } from '../../../scripts/support/ports.js'
import { REQUEST_MS } from '../load/workload.js'
import { judgeDeliveries, type Arrival, type DeliveryVerdict } from './judge.js'

/** `crash` kills the relay that sent the request. `drop-reply` accepts the messages, and then cuts the connection. */
export type Reaction = 'accept' | 'throttle' | 'drop-reply' | 'crash'

/** An SQS endpoint for events with `event#<number>` in the payload. At 20 bytes per event, it can track millions. */
export class DeliverySink {
  /** The time of each event's first arrival, by `performance.now()`. */
  readonly arrivedAtMs: Float64Array
  readonly #lastMs: Float64Array
  readonly #counts: Uint32Array
  arrived = 0
  react: (request: string) => Reaction = () => 'accept'

  constructor(
    events: number,
    readonly keys: number,
  ) {
    this.arrivedAtMs = new Float64Array(events)
    this.#lastMs = new Float64Array(events)
    this.#counts = new Uint32Array(events)
  }

  arrivalOf(number: number): Arrival | undefined {
    const [firstMs, count] = [this.arrivedAtMs[number]!, this.#counts[number]!]
    return count === 0 ? undefined : { rank: firstMs, firstMs, lastMs: this.#lastMs[number]!, count }
  }

  /**
   * Judges loss and order, given that events were committed in the order of their numbers, each with the key
   * `n % keys`.
   */
  judge(): DeliveryVerdict {
    return judgeDeliveries(
      Array.from(this.#counts, (_, n) => ({
        id: `${n}`,
        destination: 'queue',
        key: `${n % this.keys}`,
        arrival: this.arrivalOf(n),
      })),
    )
  }

  /** Returns its URL. */
  async listen(tools: RunTools): Promise<string> {
    const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      let body = ''
      request.setEncoding('latin1').on('data', (chunk: string) => (body += chunk))
      const respond = (): void => this.#respond(body, response)
      request.on('end', () => setTimeout(respond, REQUEST_MS))
    })
    return listen(server, tools)
  }

  /** Searches the request instead of parsing it because the sink shares CPU cores with the relays. */
  #respond(body: string, response: ServerResponse): void {
    const reaction = this.react(body)
    response.setHeader('content-type', 'application/x-amz-json-1.0')
    if (reaction === 'crash') {
      response.setHeader('x-crash', 'now')
    }
    if (reaction === 'crash' || reaction === 'throttle') {
      response.writeHead(400).end('{"__type": "com.amazonaws.sqs#RequestThrottled"}')
      return
    }

    for (const [, number] of body.matchAll(/event#(\d+)/g)) {
      this.#record(Number(number))
    }
    const Successful = Array.from(body.matchAll(/"Id":"([^"]+)"/g), ([, Id]) => ({ Id, MessageId: 'accepted' }))
    if (reaction === 'drop-reply') {
      response.destroy()
    } else {
      response.end(JSON.stringify({ Successful, Failed: [] }))
    }
  }

  #record(number: number): void {
    this.#lastMs[number] = performance.now()
    if (++this.#counts[number]! > 1) {
      return
    }
    this.arrivedAtMs[number] = this.#lastMs[number]
    this.arrived += 1
  }
}
