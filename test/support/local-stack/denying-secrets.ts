import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { listenLocally } from '../../../scripts/support/ports.js'

export interface DenyingSecrets {
  readonly endpoint: string
  /** Returns the secrets that haven't been requested yet. */
  stillDenied(): readonly string[]
  stop(): void
}

/** Proxies Secrets Manager and denies the first request for each secret, as IAM does while a new policy propagates. */
export async function startDenyingSecrets(upstream: string, arns: readonly string[]): Promise<DenyingSecrets> {
  const denied = new Set(arns)

  async function handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request)
    if (denied.delete((JSON.parse(body) as { SecretId: string }).SecretId)) {
      const message = 'The role is not authorized to perform: secretsmanager:GetSecretValue'
      response.writeHead(400).end(JSON.stringify({ __type: 'AccessDeniedException', message }))
      return
    }
    const names = ['authorization', 'content-type', 'x-amz-target']
    const headers = Object.fromEntries(names.map((name) => [name, String(request.headers[name])]))
    const forwarded = await fetch(upstream, { method: 'POST', headers, body })
    response.writeHead(forwarded.status).end(await forwarded.text())
  }

  const server = createServer((request, response) => void handleRequest(request, response))
  const port = await listenLocally(server)
  return {
    endpoint: `http://127.0.0.1:${port}`,
    stillDenied: () => [...denied],
    stop: () => void server.close(),
  }
}
