import { afterAll, afterEach, expect, it } from 'vitest'
import { deploymentRequest, startCloudFormationEndpoint } from '../support/deployment/cloudformation-endpoint.js'
import { sumLocalBacklog } from '../support/local-stack/outbox-clients.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

/** These tests invoke the bundled migrate handler with CloudFormation requests. */
const { stack, clients } = await startTestStack({ relays: 0 })
const cloudFormation = await startCloudFormationEndpoint()
afterEach(() => stack.faults.clear())
afterAll(() => cloudFormation.stop())

async function sendRequest(RequestType: string, overrides: Readonly<Record<string, unknown>>) {
  const { error } = await stack.invoke('migrate', deploymentRequest(cloudFormation.url, { RequestType, ...overrides }))
  return { error: error?.message ?? null, ...cloudFormation.received.at(-1)!.answer }
}

const release = (Release: string) => ({ ResourceProperties: { Release } })

it('the migrate function returns the same physical resource ID for a repeated CloudFormation Create request', async () => {
  const first = await sendRequest('Create', release('one'))
  expect(first).toMatchObject({ error: null, Status: 'SUCCESS' })
  expect(await sendRequest('Create', release('one'))).toEqual(first)

  // Targets are recorded so that operators can identify each queue, topic or bus.
  const { records = [] } = await clients.execute('SELECT d.target FROM outbox.destinations d WHERE d.configured')
  const { eventBusName, queues, topics } = stack.description
  const knownTargets = [eventBusName, ...Object.values(queues), ...Object.values(topics)]

  expect(records.length).toBeGreaterThan(0)
  for (const [target] of records) {
    expect(knownTargets).toContain(target?.stringValue)
  }
})

it('the migrate function completes a CloudFormation rollback and deletion without database access after a failed update', async () => {
  const { PhysicalResourceId } = await sendRequest('Create', release('one'))
  await clients.insert('OrderCreated', '{"orderId":42}')
  const message = 'ERROR: permission denied for database; SQLState: 42501'
  const permissionFault = { kind: 'error', name: 'DatabaseErrorException', status: 400, message } as const
  stack.faults.set({ seed: 1, rules: [{ service: 'rds-data', fault: permissionFault }] })

  const failedUpdate = await sendRequest('Update', { PhysicalResourceId, ...release('two') })
  expect(failedUpdate).toMatchObject({ Status: 'FAILED', PhysicalResourceId })
  expect(failedUpdate.Reason).toContain('permission denied for database')
  expect(failedUpdate.error).toContain('permission denied for database')

  expect(await sendRequest('Update', { PhysicalResourceId, ...release('one') })).toMatchObject({
    error: null,
    Status: 'SUCCESS',
  })
  expect(await sendRequest('Delete', { PhysicalResourceId, ...release('one') })).toMatchObject({
    error: null,
    Status: 'SUCCESS',
  })

  stack.faults.clear()
  expect(sumLocalBacklog(await stack.state())).toEqual({ due: 1, failed: 0 })
})

it('the migration waits for a resuming cluster', async () => {
  stack.faults.set({ seed: 1, rules: [{ service: 'rds-data', times: 3, fault: { kind: 'resuming', seconds: 1 } }] })
  expect(await sendRequest('Create', release('one'))).toMatchObject({ error: null, Status: 'SUCCESS' })
})

it.each(['rds-data', 'secretsmanager'] as const)(
  'the migration waits for %s permissions to propagate only during a deployment',
  async (service) => {
    const accessDeniedRule = {
      service,
      times: 2,
      fault: { kind: 'error', name: 'AccessDeniedException', status: 400 },
    } as const
    stack.faults.set({ seed: 1, rules: [accessDeniedRule] })
    expect(await sendRequest('Create', release('one'))).toMatchObject({ error: null, Status: 'SUCCESS' })

    stack.faults.set({ seed: 1, rules: [accessDeniedRule] })
    const { error } = await stack.invoke('migrate')
    expect(error?.message).toContain('AccessDeniedException')
  },
)
