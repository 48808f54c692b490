import { once } from 'node:events'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { REQUEST_MS } from './handlers.js'
import type { BenchTools } from './run.js'

/** `crash` kills the relay that sent the request. `drop-reply` accepts the messages, and then cuts the connection. */
export type Reaction = 'accept' | 'throttle' | 'drop-reply' | 'crash'

/** An SQS endpoint that keeps only the time of each numbered event's first arrival. Event `n` has the key `n % keys`. */
export class LedgerSink {
  readonly arrivedAtMs: Float64Array
  arrived = 0
  outOfOrder = 0
  react: (request: string) => Reaction = () => 'accept'

  constructor(
    events: number,
    readonly keys: number,
  ) {
    this.arrivedAtMs = new Float64Array(events)
  }

  /** Returns its URL. */
  async listen(tools: BenchTools): Promise<string> {
    const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      let body = ''
      request.setEncoding('latin1').on('data', (chunk: string) => (body += chunk))
      const answer = (): void => this.#answer(body, response)
      request.on('end', () => setTimeout(answer, REQUEST_MS))
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    tools.atEnd(() => {
      server.close().closeAllConnections()
      return once(server, 'close')
    })
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  /** Searches the request instead of parsing it, because the sink shares its cores with the relays. */
  #answer(body: string, response: ServerResponse): void {
    const reaction = this.react(body)
    response.setHeader('content-type', 'application/x-amz-json-1.0')
    if (reaction === 'crash') response.setHeader('x-crash', 'now')
    if (reaction === 'crash' || reaction === 'throttle') {
      response.writeHead(400).end('{"__type": "com.amazonaws.sqs#RequestThrottled"}')
      return
    }
    for (const [, number] of body.matchAll(/event#(\d+)/g)) this.#record(Number(number))
    const Successful = Array.from(body.matchAll(/"Id":"([^"]+)"/g), ([, Id]) => ({ Id, MessageId: 'accepted' }))
    if (reaction === 'drop-reply') response.destroy()
    else response.end(JSON.stringify({ Successful, Failed: [] }))
  }

  #record(number: number): void {
    if (this.arrivedAtMs[number] !== 0) return
    if (this.arrivedAtMs[number - this.keys] === 0) this.outOfOrder += 1
    this.arrivedAtMs[number] = performance.now()
    this.arrived += 1
  }
}
