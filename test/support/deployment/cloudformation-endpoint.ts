import { createServer } from 'node:http'
import { listenLocally, closeServer } from '../../../scripts/support/ports.js'

/** A custom resource's response to CloudFormation. */
export interface CustomResourceResponse {
  readonly Status: 'SUCCESS' | 'FAILED'
  readonly PhysicalResourceId: string
  readonly Reason?: string
  readonly StackId: string
  readonly RequestId: string
  readonly LogicalResourceId: string
}

/** The endpoint behind a custom resource's `ResponseURL`. */
export interface CloudFormationEndpoint {
  readonly url: string
  /** The responses in arrival order. */
  readonly received: {
    readonly answer: CustomResourceResponse
    readonly bytes: number
    readonly contentType: string | undefined
  }[]
  /** Drops the specified number of upcoming connections. */
  cut(connections: number): void
  stop(): Promise<void>
}

export async function startCloudFormationEndpoint(): Promise<CloudFormationEndpoint> {
  const received: CloudFormationEndpoint['received'] = []
  let connectionsToDrop = 0
  const server = createServer((request, response) => {
    if (connectionsToDrop > 0) {
      connectionsToDrop--
      request.socket.destroy()
      return
    }

    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const body = Buffer.concat(chunks)
      const answer = JSON.parse(body.toString()) as CustomResourceResponse
      received.push({ answer, bytes: body.length, contentType: request.headers['content-type'] })
      response.end()
    })
  })

  const port = await listenLocally(server)
  return {
    url: `http://127.0.0.1:${port}/answer`,
    received,
    cut: (connections) => void (connectionsToDrop = connections),
    stop: () => closeServer(server),
  }
}

/** Builds a custom resource request in CloudFormation's format. */
export const deploymentRequest = (
  url: string,
  overrides: Readonly<Record<string, unknown>>,
): Readonly<Record<string, unknown>> => ({
  ResponseURL: url,
  StackId: 'arn:aws:cloudformation:eu-central-1:111122223333:stack/outbox-relay-orders/1',
  RequestId: 'request-1',
  LogicalResourceId: 'OutboxMigration',
  ResourceType: 'Custom::OutboxMigration',
  ...overrides,
})
