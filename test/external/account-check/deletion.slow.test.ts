import { UpdateFunctionConfigurationCommand } from '@aws-sdk/client-lambda'
import { describe, expect, it } from 'vitest'
import { ACCOUNT } from '../../../src/local/protocol/service-call.js'
import type { EmulatedAccount, TemplateFault } from '../../rigs/account-check/account.js'
import { countResources, getFunctionName } from '../../rigs/account-check/ministack-api.js'
import { openEmptyAccount, parseOutcomes, setUpAccount } from './set-up.js'

const DELETION_COMMAND = /Resources may remain[^]*\n {2}aws cloudformation delete-stack --region \S+ --stack-name \S+\n/

async function startAndDeploy(account: EmulatedAccount, faults?: TemplateFault[]) {
  const command = account.start(faults)
  await account.waitFor(command, () => command.output().includes('Deployment: passed'))
  return command
}

const hasStatus = (account: EmulatedAccount, status: string) => async () =>
  (await account.listStacks()).some(({ StackStatus }) => StackStatus === status)

describe('the account check', () => {
  it("creates nothing in an account that isn't bootstrapped", async (context) => {
    const account = await openEmptyAccount(context)
    const resourcesBefore = await countResources(account.site.endpoint)

    const command = account.start()

    expect(await command.ended).toBe(1)
    expect(await command.readReport()).toContain('cdk bootstrap')
    expect(await account.site.account.stackStatus('CDKToolkit')).toBeUndefined()
    expect(await countResources(account.site.endpoint)).toEqual(resourcesBefore)
  })

  it('reports a failed creation without its account ID and password, and deletes the stack', async (context) => {
    const { account, expectUnchanged } = await setUpAccount(context)
    await account.site.execute(`CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql
      AS $$ BEGIN RAISE 'planted in ${ACCOUNT} with password=hunter2'; END $$`)
    await account.site.execute('CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse()')

    const command = account.start()

    expect(await command.ended).toBe(1)
    const report = await command.readReport()
    expect(report).toMatch(/OutboxMigration\w+ CREATE_FAILED .*planted in <account> with password=<password>/)
    expect(report).not.toMatch(new RegExp(`${ACCOUNT}|hunter2`))
    expect(Object.values(parseOutcomes(report))).toEqual(['Failed', ...Array<string>(14).fill('Not run'), 'Passed'])
    await expectUnchanged()
  })

  it('deletes the stack after Ctrl-C during the creation', async (context) => {
    const { account, expectUnchanged } = await setUpAccount(context)
    const command = account.start()
    await account.waitFor(command, hasStatus(account, 'CREATE_IN_PROGRESS'))

    command.signal('SIGINT')

    expect(await command.ended).toBe(1)
    expect(command.output()).toContain('The stack is gone.')
    expect(Object.values(parseOutcomes(await command.readReport()))).toEqual([
      ...Array<string>(15).fill('Not run'),
      'Passed',
    ])
    await expectUnchanged()
  })

  it('deletes the stack after repeated Ctrl-C during the update', async (context) => {
    const { account, expectUnchanged } = await setUpAccount(context)
    const command = account.start()
    await account.supervise(command, 'Rollback: started')
    await account.waitFor(command, hasStatus(account, 'UPDATE_IN_PROGRESS'))

    command.signal('SIGINT')
    await account.waitFor(command, () => command.output().includes('Deletion: started'))
    command.signal('SIGINT')

    expect(await command.ended).toBe(1)
    expect(command.output()).toContain('The stack is gone.')
    expect(parseOutcomes(await command.readReport())).toMatchObject({ Rollback: 'Not run', Deletion: 'Passed' })
    await expectUnchanged()
  })

  it('deletes the stack after its terminal is closed', async (context) => {
    const { account, expectUnchanged } = await setUpAccount(context)
    const command = await startAndDeploy(account)

    command.closeTerminal()

    await expect
      .poll(async () => parseOutcomes(await command.readReport()), { timeout: 300_000 })
      .toMatchObject({ Deletion: 'Passed' })
    await expectUnchanged()
  })

  it("deletes the stack if the migrate function can't start", async (context) => {
    const { account, expectUnchanged } = await setUpAccount(context)
    const command = await startAndDeploy(account, ['short-migration-timeout'])
    const FunctionName = await getFunctionName(account.lambda, 'OutboxMigrate')
    await account.lambda.send(new UpdateFunctionConfigurationCommand({ FunctionName, Handler: 'missing.handler' }))
    const [stack] = await account.listStacks()

    command.signal('SIGINT')

    expect(await command.ended).toBe(1)
    const reasons = await account.site.account.stackEvents(stack!.StackId!)
    expect(reasons).toContainEqual(expect.stringMatching(/failed to delete: \[OutboxMigration\w+\]/))
    expect(command.output()).toContain('The stack is gone.')
    await expectUnchanged()
  })

  it("deletes the stack after Ctrl-C during the consumer check, although a user's function can't start", async (context) => {
    const { account, expectUnchanged } = await setUpAccount(context)
    const command = await startAndDeploy(account, ['short-user-timeout'])
    const FunctionName = await getFunctionName(account.lambda, 'ServiceWriterUser')
    await account.lambda.send(new UpdateFunctionConfigurationCommand({ FunctionName, Handler: 'missing.handler' }))
    await account.waitFor(command, () => command.output().includes('Consumer: started'))

    command.signal('SIGINT')

    expect(await command.ended).toBe(1)
    const report = await command.readReport()
    expect(parseOutcomes(report)).toMatchObject({ Service: 'Passed', Consumer: 'Not run', Deletion: 'Passed' })
    expect(report).toMatch(/retained these custom resources[^]*ServiceWriterUser\w+ \(Custom::DataApiUser\)/)
    expect(report).toMatch(/ServiceWriterUser\w+ \(Custom::DataApiLogin\)/)
    expect(command.output()).toContain('The stack is gone.')
    await expectUnchanged()
  })

  it('leaves a schedule whose request deletes the stack after SIGKILL', async (context) => {
    const { account, resourcesBefore, countResources: count, expectUnchanged } = await setUpAccount(context)
    const command = await startAndDeploy(account)
    command.signal('SIGKILL')
    await command.ended
    // This also shows that the inventory sees each kind of resource.
    const unchangedKinds = Object.entries(await count()).filter(([kind, total]) => total === resourcesBefore[kind])
    expect(unchangedKinds).toEqual([['snapshots', 0]])

    await account.sendExpiryRequest()

    await expect.poll(() => account.listStacks(), { timeout: 300_000 }).toEqual([])
    await expectUnchanged()
  })

  it('exits with 3 and prints the deletion command if the credentials expire', async (context) => {
    const { account } = await setUpAccount(context)
    const command = await startAndDeploy(account)

    account.proxy.expireCredentials()
    command.signal('SIGINT')

    expect(await command.ended).toBe(3)
    expect(command.output()).toMatch(DELETION_COMMAND)
    expect(command.output()).not.toContain('The stack is gone.')
    expect(await account.listStacks()).toMatchObject([{ StackStatus: 'CREATE_COMPLETE' }])
  })

  it('exits with 3 and names a resource that CloudFormation retained', async (context) => {
    const { account } = await setUpAccount(context)
    const command = await startAndDeploy(account, ['retained-queues'])

    command.signal('SIGINT')

    expect(await command.ended).toBe(3)
    expect(command.output()).toMatch(/BusQueue\w+ DELETE_SKIPPED/)
    expect(command.output()).toMatch(/OutboxConsumerdirect\w+ DELETE_SKIPPED/)
    expect(command.output()).toMatch(DELETION_COMMAND)
  })
})
