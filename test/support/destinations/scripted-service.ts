import { createServer, type IncomingMessage } from 'node:http'
import { cbor } from '@smithy/core/cbor'
import { listenLocally, closeServer } from '../../../scripts/support/ports.js'

/** How the service treats one request. */
export type ScriptedReply =
  | { readonly status: number; readonly headers?: Readonly<Record<string, string>>; readonly body: unknown }
  /** Cuts the connection. */
  | 'reset'
  /** Never responds. */
  | 'hang'
  /** Sends a 200 status and part of the body, then stalls. */
  | 'stall'
  /** Repeatedly sends 102 Processing without a final response. */
  | 'trickle'

export interface ReceivedRequest {
  /** The operation, such as `AmazonSQS.SendMessageBatch`, or the form's `Action` for SNS. For CBOR, use `path`. */
  readonly target: string
  readonly path: string
  readonly traceHeader?: string | undefined
  readonly body: unknown
}

/** A server that sends scripted responses to a real SDK client. */
export interface ScriptedService {
  readonly endpoint: string
  readonly requests: readonly ReceivedRequest[]
  /** Sets the reply for subsequent requests and clears the recorded requests. */
  script(reply: ScriptedReply | ((request: ReceivedRequest) => ScriptedReply)): void
  stop(): Promise<void>
}

export const testCredentials = {
  region: 'us-east-1',
  credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
} as const

/** Builds the XML response to an SNS PublishBatch request. */
export function buildSnsResponse(successful: string, failed = ''): ScriptedReply {
  const body = `<PublishBatchResponse xmlns="http://sns.amazonaws.com/doc/2010-03-31/"><PublishBatchResult><Successful>${successful}</Successful><Failed>${failed}</Failed></PublishBatchResult></PublishBatchResponse>`
  return { status: 200, headers: { 'content-type': 'text/xml' }, body }
}

/** Builds an SNS error response. */
export function snsError(status: number, code: string, message: string): ScriptedReply {
  const body = `<ErrorResponse xmlns="http://sns.amazonaws.com/doc/2010-03-31/"><Error><Code>${code}</Code><Message>${message}</Message></Error></ErrorResponse>`
  return { status, headers: { 'content-type': 'text/xml' }, body }
}

export async function startScriptedService(): Promise<ScriptedService> {
  let reply: (request: ReceivedRequest) => ScriptedReply = () => ({ status: 500, body: {} })
  const requests: ReceivedRequest[] = []

  const server = createServer((request, response) => {
    void readBody(request).then((body) => {
      const action = (body as { readonly Action?: unknown }).Action
      const target = String(request.headers['x-amz-target'] ?? action)
      const received = {
        target,
        path: request.url ?? '',
        body,
        traceHeader: request.headers['x-amzn-trace-id']?.toString(),
      }
      requests.push(received)

      const scriptedReply = reply(received)
      if (scriptedReply === 'hang') {
        return
      }
      if (scriptedReply === 'reset') {
        request.socket.destroy()
      } else if (scriptedReply === 'trickle') {
        const timer = setInterval(() => response.writeProcessing(), 20)
        response.once('close', () => clearInterval(timer))
      } else if (scriptedReply === 'stall') {
        response.writeHead(200, { 'content-type': 'application/x-amz-json-1.1', 'content-length': '1000' })
        response.write('{"Entries":[')
      } else if (isCbor(request) && typeof scriptedReply.body !== 'string') {
        response.writeHead(scriptedReply.status, {
          'content-type': 'application/cbor',
          'smithy-protocol': 'rpc-v2-cbor',
        })
        response.end(Buffer.from(cbor.serialize(scriptedReply.body)))
      } else {
        response.writeHead(scriptedReply.status, {
          'content-type': 'application/x-amz-json-1.1',
          ...scriptedReply.headers,
        })
        response.end(typeof scriptedReply.body === 'string' ? scriptedReply.body : JSON.stringify(scriptedReply.body))
      }
    })
  })
  // Keep idle connections open so that closing them can't hide a leak.
  server.keepAliveTimeout = 0
  const port = await listenLocally(server)

  return {
    endpoint: `http://127.0.0.1:${port}`,
    requests,
    script: (next) => {
      requests.length = 0
      reply = typeof next === 'function' ? next : () => next
    },
    stop: () => closeServer(server),
  }
}

const isCbor = (request: IncomingMessage): boolean => request.headers['content-type'] === 'application/cbor'

async function readBody(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = []
  for await (const chunk of request) {
    chunks.push(chunk as Buffer)
  }
  if (isCbor(request)) {
    return cbor.deserialize(Buffer.concat(chunks)) as unknown
  }
  const text = Buffer.concat(chunks).toString('utf8')
  const isForm = request.headers['content-type']?.includes('x-www-form-urlencoded') === true
  return isForm ? Object.fromEntries(new URLSearchParams(text)) : (JSON.parse(text) as unknown)
}
