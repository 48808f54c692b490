import { once } from 'node:events'
import { createServer, request as forward, type IncomingMessage, type ServerResponse } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { getFailureMessage } from '../../../scripts/support/failure.js'
import { listenLocally, closeServer } from '../../../scripts/support/ports.js'

/** Handles the operations that MiniStack doesn't have, by their `x-amz-target` header. */
export type Operations = Readonly<Record<string, (input: Readonly<Record<string, string>>) => Promise<object>>>

/** Sits between the command and MiniStack to supply operations and to let the credentials expire. */
export interface Proxy {
  readonly endpoint: string
  expireCredentials(): void
  close(): Promise<void>
}

export async function startProxy(target: string, operations: Operations): Promise<Proxy> {
  let areCredentialsExpired = false

  async function handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const operation = request.headers['x-amz-target']
    if (areCredentialsExpired) {
      const Message = 'The security token included in the request is expired'
      const body =
        operation === undefined
          ? `<ErrorResponse><Error><Code>ExpiredToken</Code><Message>${Message}</Message></Error></ErrorResponse>`
          : JSON.stringify({ __type: 'ExpiredTokenException', Message })
      response.writeHead(403).end(body)
      return
    }

    const substitute = operations[String(operation)]
    if (substitute !== undefined) {
      const input = JSON.parse(String(await buffer(request))) as Record<string, string>
      response.end(JSON.stringify(await substitute(input)))
      return
    }

    const { method, headers } = request
    const forwarded = request.pipe(forward(`${target}${request.url}`, { method, headers, agent: false }))
    const [targetResponse] = (await once(forwarded, 'response')) as [IncomingMessage]
    targetResponse.pipe(response.writeHead(targetResponse.statusCode ?? 500, targetResponse.headers))
  }

  const server = createServer((request, response) => {
    handle(request, response).catch((error: unknown) => {
      response.writeHead(500).end(JSON.stringify({ Message: getFailureMessage(error) }))
    })
  })
  const port = await listenLocally(server)

  return {
    endpoint: `http://127.0.0.1:${port}`,
    expireCredentials() {
      areCredentialsExpired = true
    },
    close: () => closeServer(server),
  }
}
