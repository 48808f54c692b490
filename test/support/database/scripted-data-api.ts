import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { listenLocally, closeServer } from '../../../scripts/support/ports.js'

export interface ScriptedCall {
  /** The last segment of the path, such as `Execute` or `BeginTransaction`. */
  readonly operation: string
  readonly body: string
}

export type ScriptedReply =
  | { readonly answer: object | string; readonly status?: number }
  | { readonly error: string; readonly status: number; readonly message?: string }
  /** Drops the connection without responding. */
  | 'reset'
  /** Sends the headers and the start of the body, then drops the connection. */
  | 'truncated'
  /** Never responds. */
  | 'hang'
  /** Sends the headers but never finishes the body. */
  | 'stall'

export interface ScriptedDataApi {
  readonly endpoint: string
  readonly calls: ScriptedCall[]
  stop(): Promise<void>
}

/**
 * Starts a server that sends the replies in order and then repeats the last reply. Use it to simulate rare failures.
 */
export async function startScriptedDataApi(replies: readonly ScriptedReply[]): Promise<ScriptedDataApi> {
  const calls: ScriptedCall[] = []
  const server = createServer((request, response) => {
    void (async () => {
      const body = await readBody(request)
      calls.push({ operation: request.url?.split('/').pop() ?? '', body })
      sendReply(replies[Math.min(calls.length, replies.length) - 1]!, response)
    })()
  })
  const port = await listenLocally(server)
  return {
    endpoint: `http://127.0.0.1:${port}`,
    calls,
    stop: () => closeServer(server),
  }
}

async function readBody(request: IncomingMessage): Promise<string> {
  const parts: Buffer[] = []
  for await (const part of request) {
    parts.push(part as Buffer)
  }
  return Buffer.concat(parts).toString()
}

function sendReply(scriptedReply: ScriptedReply, response: ServerResponse): void {
  if (scriptedReply === 'hang') {
    return
  }
  if (scriptedReply === 'reset') {
    response.destroy()
    return
  }

  response.setHeader('content-type', 'application/json')
  if (scriptedReply === 'truncated' || scriptedReply === 'stall') {
    response.setHeader('content-length', '100')
    response.write('{"rec', () => {
      if (scriptedReply === 'truncated') {
        response.destroy()
      }
    })
    return
  }

  if ('error' in scriptedReply) {
    response.writeHead(scriptedReply.status, { 'x-amzn-errortype': scriptedReply.error })
    response.end(JSON.stringify(scriptedReply.message === undefined ? {} : { message: scriptedReply.message }))
    return
  }
  response.writeHead(scriptedReply.status ?? 200)
  response.end(typeof scriptedReply.answer === 'string' ? scriptedReply.answer : JSON.stringify(scriptedReply.answer))
}
