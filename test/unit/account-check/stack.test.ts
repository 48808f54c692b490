import {
  CloudFormationClient,
  DeleteStackCommand,
  DescribeStacksCommand,
  ListStackResourcesCommand,
} from '@aws-sdk/client-cloudformation'
import { describe, expect, it, vi } from 'vitest'
import { ThrowawayStack } from '../../../scripts/account-check/stack.js'

const createError = (name: string, message: string) => Object.assign(new Error(message), { name })
const MISSING = createError('ValidationError', 'Stack with id check does not exist')
const EXPIRED = createError('ExpiredToken', 'The security token included in the request is expired')

const migration = { LogicalResourceId: 'Migration', ResourceType: 'Custom::OutboxMigration' }
const cluster = { LogicalResourceId: 'Cluster', ResourceType: 'AWS::RDS::DBCluster' }

/** Each description of the stack gets the next of `states`, and the last one repeats. `events` are newest first. */
function setUpStack(states: (string | Error)[], events: object[] = []) {
  const client = new CloudFormationClient({ region: 'us-east-1', endpoint: 'http://127.0.0.1:1' })
  const deletions: object[] = []
  const remainingStates = [...states]

  function respond(command: object) {
    if (command instanceof DeleteStackCommand) {
      deletions.push(command.input)
      return {}
    }
    if (command instanceof DescribeStacksCommand) {
      const state = remainingStates.length > 1 ? remainingStates.shift() : remainingStates[0]
      if (state instanceof Error) {
        throw state
      }
      return { Stacks: [{ StackId: 'id', StackStatus: state }] }
    }
    return { StackEvents: events, StackResourceSummaries: events }
  }
  vi.spyOn(client, 'send').mockImplementation(respond)
  return { stack: new ThrowawayStack(client, 'check', 0), deletions }
}

describe('ThrowawayStack.remove', () => {
  it.each([
    ['a deployed stack', ['CREATE_COMPLETE', 'DELETE_IN_PROGRESS']],
    ['a stack that is being created', ['CREATE_IN_PROGRESS']],
    ['a change set that was never executed', ['REVIEW_IN_PROGRESS']],
    ['a failed creation after its rollback', ['ROLLBACK_IN_PROGRESS', 'ROLLBACK_FAILED']],
    ['a stack after its update', ['UPDATE_IN_PROGRESS', 'UPDATE_ROLLBACK_IN_PROGRESS', 'UPDATE_ROLLBACK_COMPLETE']],
    ['a stack after a brief outage', [new Error('ECONNRESET'), 'CREATE_COMPLETE', new Error('ECONNRESET')]],
  ])('deletes %s using one request', async (_, states) => {
    const { stack, deletions } = setUpStack([...states, 'DELETE_COMPLETE'])

    await expect(stack.remove()).resolves.toBe('CloudFormation deleted every resource')

    expect(deletions).toEqual([{ StackName: 'id' }])
  })

  it('deletes nothing if the stack was never created', async () => {
    const { stack, deletions } = setUpStack([MISSING])

    await expect(stack.remove()).resolves.toBe('CloudFormation has no stack with this name')

    expect(deletions).toEqual([])
  })

  it('retains only the migration if the migration and the cluster failed to delete', async () => {
    const events = [cluster, migration].map((resource) => ({ ...resource, ResourceStatus: 'DELETE_FAILED' }))
    const { stack, deletions } = setUpStack(['CREATE_COMPLETE', 'DELETE_FAILED'], events)

    await expect(stack.remove()).rejects.toThrow('the stack is DELETE_FAILED\nCluster DELETE_FAILED')

    const retry = { StackName: 'id', RetainResources: ['Migration'] }
    expect(deletions).toEqual([{ StackName: 'id' }, retry, retry, retry, retry])
  })

  it('names the migration if a retry deleted the cluster and skipped the migration', async () => {
    const { stack } = setUpStack(
      ['DELETE_COMPLETE'],
      [
        { ...cluster, ResourceStatus: 'DELETE_COMPLETE' },
        { ...migration, ResourceStatus: 'DELETE_SKIPPED' },
        { ...cluster, ResourceStatus: 'DELETE_FAILED' },
      ],
    )

    await expect(stack.remove()).resolves.toMatch(/retained .*:\nMigration \(Custom::OutboxMigration\)$/)
  })

  it.each([
    ['the credentials expire', ['CREATE_COMPLETE', EXPIRED], [], 'expired'],
    ["the credentials change to another account's", ['CREATE_COMPLETE', MISSING], [], 'does not exist'],
    ['the deletion never ends', ['DELETE_IN_PROGRESS'], [], 'the stack is DELETE_IN_PROGRESS'],
    ['a resource was retained', ['DELETE_COMPLETE'], [{ ...cluster, ResourceStatus: 'DELETE_SKIPPED' }], 'Cluster'],
  ])('fails if %s', async (_, states, events, message) => {
    const { stack } = setUpStack(states, events)

    await expect(stack.remove()).rejects.toThrow(message)
  })
})

/**
 * Simulates a stack whose database user can't be deleted. Its resources are listed one per page and are deleted in
 * order, until one fails.
 */
function setUpStuckUser(retainableStatus: RegExp) {
  const resources = [
    { LogicalResourceId: 'Queue', ResourceType: 'AWS::SQS::Queue' },
    migration,
    { LogicalResourceId: 'User', ResourceType: 'Custom::DataApiUser' },
    { LogicalResourceId: 'Login', ResourceType: 'Custom::DataApiLogin' },
    cluster,
  ].map((resource) => ({ ...resource, ResourceStatus: 'CREATE_COMPLETE' }))
  const retentions: string[][] = []
  let StackStatus = 'CREATE_COMPLETE'

  function deleteStack(retainedIds: string[]) {
    const retained = resources.filter(({ LogicalResourceId }) => retainedIds.includes(LogicalResourceId))
    if (retained.some(({ ResourceStatus }) => !retainableStatus.test(ResourceStatus))) {
      throw createError('ValidationError', 'The specified resources to retain must be in a valid state.')
    }
    retentions.push(retainedIds)

    for (const resource of resources.filter(({ ResourceStatus }) => /CREATE|FAILED/.test(ResourceStatus))) {
      if (retained.includes(resource)) {
        resource.ResourceStatus = 'DELETE_SKIPPED'
      } else if (resource.ResourceType.startsWith('Custom::DataApi')) {
        resource.ResourceStatus = 'DELETE_FAILED'
        return 'DELETE_FAILED'
      } else {
        resource.ResourceStatus = 'DELETE_COMPLETE'
      }
    }
    return 'DELETE_COMPLETE'
  }

  const client = new CloudFormationClient({ region: 'us-east-1', endpoint: 'http://127.0.0.1:1' })
  vi.spyOn(client, 'send').mockImplementation((command) => {
    if (command instanceof DeleteStackCommand) {
      StackStatus = deleteStack(command.input.RetainResources ?? [])
    }
    if (command instanceof ListStackResourcesCommand) {
      const index = Number(command.input.NextToken ?? 0)
      const NextToken = index + 1 < resources.length ? String(index + 1) : undefined
      return { StackResourceSummaries: [resources[index]], NextToken }
    }
    return { Stacks: [{ StackId: 'id', StackStatus }], StackEvents: [...resources].reverse() }
  })
  return { stack: new ThrowawayStack(client, 'check', 0), retentions }
}

describe('ThrowawayStack.remove with a stuck database user', () => {
  it.each([
    ['any undeleted resource', /^(?!DELETE_COMPLETE)/, [[], ['User', 'Login']]],
    ['only failed resources', /DELETE_FAILED/, [[], ['User'], ['Login']]],
  ])('deletes the cluster if CloudFormation can retain %s', async (_, retainableStatus, expectedRetentions) => {
    const { stack, retentions } = setUpStuckUser(retainableStatus)

    const seen = await stack.remove()

    expect(retentions).toEqual(expectedRetentions)
    expect(seen).toMatch(/retained .*:\nUser \(Custom::DataApiUser\)\nLogin \(Custom::DataApiLogin\)$/)
  })
})

describe('ThrowawayStack.checkDeletable', () => {
  it("doesn't delete an existing stack with the same name", async () => {
    const { stack, deletions } = setUpStack(['CREATE_COMPLETE'])

    await expect(stack.checkDeletable()).rejects.toThrow('already exists')

    expect(deletions).toEqual([])
  })
})
