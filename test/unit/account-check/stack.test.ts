import { CloudFormationClient, DeleteStackCommand, DescribeStacksCommand } from '@aws-sdk/client-cloudformation'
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
    expect(deletions).toEqual([{ StackName: 'id' }, retry, retry])
  })

  it('succeeds if a retry deleted the cluster and skipped the migration', async () => {
    const { stack } = setUpStack(
      ['DELETE_COMPLETE'],
      [
        { ...cluster, ResourceStatus: 'DELETE_COMPLETE' },
        { ...migration, ResourceStatus: 'DELETE_SKIPPED' },
        { ...cluster, ResourceStatus: 'DELETE_FAILED' },
      ],
    )

    await expect(stack.remove()).resolves.toBe('CloudFormation deleted every resource')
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

describe('ThrowawayStack.checkDeletable', () => {
  it("doesn't delete an existing stack with the same name", async () => {
    const { stack, deletions } = setUpStack(['CREATE_COMPLETE'])

    await expect(stack.checkDeletable()).rejects.toThrow('already exists')

    expect(deletions).toEqual([])
  })
})
