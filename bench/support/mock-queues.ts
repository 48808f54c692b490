import type { IncomingMessage } from 'node:http'
import { createServer } from 'node:https'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../scripts/support/cleanup.js'
import { listen } from '../../scripts/support/ports.js'
import { REQUEST_MS } from '../../test/support/load/workload.js'
import { createCertificateAuthority } from '../../test/support/network/certificate-authority.js'

interface SendRequest {
  readonly QueueUrl: string
  readonly Entries?: readonly {
    readonly Id: string
    readonly MessageAttributes: { readonly eventId: { readonly StringValue: string } }
  }[]
}

export interface MockQueues {
  /** The variables that make a relay send to these queues. */
  readonly environment: Readonly<Record<string, string>>
  /** The queue URL and event ID of each message, including duplicates. */
  readonly received: readonly string[]
}

/**
 * Starts an SQS endpoint that accepts every message. It uses TLS because each connection costs the relay CPU time and
 * memory.
 */
export async function startMockQueues(tools: RunTools, names: readonly string[]): Promise<MockQueues> {
  const authority = await createCertificateAuthority()
  tools.atEnd(() => authority.remove())

  const received: string[] = []
  const accept = async (request: IncomingMessage): Promise<string> => {
    const { QueueUrl, Entries = [] } = (await json(request)) as SendRequest
    received.push(...Entries.map(({ MessageAttributes }) => `${QueueUrl} ${MessageAttributes.eventId.StringValue}`))
    await pause(REQUEST_MS)
    return JSON.stringify({ Attributes: {}, Successful: Entries.map(({ Id }) => ({ Id, MessageId: Id })), Failed: [] })
  }

  const server = createServer(await authority.issue(), (request, response) => {
    accept(request).then(
      (body) => response.end(body),
      () => response.destroy(),
    )
  })
  server.keepAliveTimeout = 0
  const url = (await listen(server, tools)).replace('http:', 'https:')

  const destinations = names.map((name) => [name, { type: 'sqs', queueUrl: `${url}/000000000000/${name}` }])
  return {
    received,
    environment: {
      AWS_ENDPOINT_URL_SQS: url,
      NODE_EXTRA_CA_CERTS: authority.certFile,
      OUTBOX_DESTINATIONS: JSON.stringify(Object.fromEntries(destinations)),
    },
  }
}
