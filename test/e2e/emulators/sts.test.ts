import { GetCallerIdentityCommand, GetSessionTokenCommand, STSClient } from '@aws-sdk/client-sts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { sdkOptions, startTestServices, type TestServices } from '../../support/local-stack/local-services.js'

let services: TestServices
let client: STSClient
beforeAll(async () => {
  services = await startTestServices()
  client = new STSClient(sdkOptions(services.endpoint.url))
})
afterAll(async () => {
  client.destroy()
  await services.stop()
})

describe('the STS emulator', () => {
  it('identifies the caller by the access key', async () => {
    const { Arn, Account, UserId } = await client.send(new GetCallerIdentityCommand({}))

    expect({ Arn, Account, UserId }).toEqual({
      Arn: 'arn:aws:iam::000000000000:user/any',
      Account: '000000000000',
      UserId: 'any',
    })
    expect(services.calls()['sts.GetCallerIdentity']).toBe(1)
  })

  it('rejects unsupported operations and unsigned requests', async () => {
    await expect(client.send(new GetSessionTokenCommand({}))).rejects.toMatchObject({ name: 'InvalidAction' })

    const response = await fetch(services.endpoint.url, {
      method: 'POST',
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      body: 'Action=GetCallerIdentity&Version=2011-06-15',
    })
    expect(response.status).toBe(403)
    expect(await response.text()).toContain('<Code>MissingAuthenticationToken</Code>')
  })

  it('returns a Throttling error if a throttle fault is injected', async () => {
    services.faults.set({ rules: [{ service: 'sts', times: 1, fault: { kind: 'throttle' } }] })
    await expect(client.send(new GetCallerIdentityCommand({}))).rejects.toMatchObject({ name: 'Throttling' })
    services.faults.clear()
  })
})
