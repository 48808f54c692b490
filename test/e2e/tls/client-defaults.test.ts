import { type Agent, createServer } from 'node:https'
import { GetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs'
import { expect, it, onTestFinished } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'
import { buildSdkClientDefaults } from '../../../src/destinations/shared/client-defaults.js'
import { createCertificateAuthority } from '../../support/network/certificate-authority.js'

it('two SQS destinations with the same endpoint share one HTTPS connection', async () => {
  const authority = await createCertificateAuthority()
  const ports = new Set<number | undefined>()
  const server = createServer(await authority.issue(), (request, response) => {
    ports.add(request.socket.remotePort)
    response.end('{}')
  })
  onTestFinished(() => {
    server.close().closeAllConnections()
    return authority.remove()
  })

  const port = await listenLocally(server)
  const endpoint = `https://127.0.0.1:${port}`
  const credentials = { accessKeyId: 'local', secretAccessKey: 'local' }

  for (const name of ['orders', 'invoices']) {
    const defaults = buildSdkClientDefaults({ requestTimeoutMs: 5000 })
    const { options } = defaults.requestHandler.httpsAgent as Agent
    options.ca = authority.cert
    onTestFinished(() => {
      delete options.ca
    })
    const client = new SQSClient({ ...defaults, endpoint, credentials, region: 'us-east-1' })
    await client.send(new GetQueueAttributesCommand({ QueueUrl: `${endpoint}/000000000000/${name}` }))
  }

  expect(ports.size).toBe(1)
})
