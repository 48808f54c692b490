// Runs the unmodified account check on MiniStack and a real PostgreSQL server. Only its environment differs from AWS.
import assert from 'node:assert'
import path from 'node:path'
import { CloudFormationClient, DescribeStacksCommand, type Stack } from '@aws-sdk/client-cloudformation'
import { LambdaClient } from '@aws-sdk/client-lambda'
import { SchedulerClient } from '@aws-sdk/client-scheduler'
import { SQS, SQSClient } from '@aws-sdk/client-sqs'
import type { CleanUp } from '../../../scripts/support/cleanup.js'
import { waitFor as poll } from '../../../scripts/support/poll.js'
import { mustSucceed } from '../../../scripts/support/program.js'
import { ACCOUNT, REGION } from '../../../src/local/protocol/service-call.js'
import { credentials, environmentName } from '../deploy-check/cdk.js'
import { findMiniStack } from '../deploy-check/ministack.js'
import { openSite, type Site } from '../deploy-check/site.js'
import { AlarmEvaluator } from './alarms.js'
import { startCommand, type Command } from './command.js'
import { startProxy, type Proxy } from './proxy.js'
import { createRedriveOperations } from './redrive.js'
import { EMULATION, enableFifoTopic, runRotationSteps, sendExpiryRequest } from './substitutes.js'

const WAIT_SECONDS = 2400
const ALARM_INTERVAL_MS = 10_000

/** See app.mjs. */
export type TemplateFault =
  | 'silent-alarms'
  | 'disabled-schedules'
  | 'retained-queues'
  | 'short-migration-timeout'
  | 'unrestored-routes'
  | 'short-missed-after'
  | 'short-user-timeout'
  | 'unordered-queue'
  | 'applied-duplicates'
  | 'slow-retries'

export interface EmulatedAccount {
  readonly site: Site
  readonly proxy: Proxy
  readonly lambda: LambdaClient
  bootstrap(): Promise<void>
  /** Starts the command with the matching `--account`. */
  start(faults?: readonly TemplateFault[]): Command
  /** Waits until the condition holds. Throws if the command ends first. */
  waitFor(command: Command, condition: () => boolean | Promise<boolean>): Promise<void>
  /** Repairs the FIFO topic, and then evaluates the alarms until the command prints `lastLine`. */
  supervise(command: Command, lastLine?: string): Promise<void>
  /** Returns the stacks that haven't been deleted, apart from the bootstrap stack. */
  listStacks(): Promise<readonly Stack[]>
  sendExpiryRequest(): Promise<void>
}

export interface EmulatedAccountOptions {
  readonly cleanUp: CleanUp
  readonly signal: AbortSignal
  /** With `ignored`, a request to rotate a secret succeeds but does nothing. */
  readonly rotation?: 'performed' | 'ignored'
}

export async function openEmulatedAccount(options: EmulatedAccountOptions): Promise<EmulatedAccount> {
  const { cleanUp, signal, rotation = 'performed' } = options
  // The local Data API uses these credentials to read secrets from MiniStack.
  process.env['AWS_ACCESS_KEY_ID'] = credentials.accessKeyId
  process.env['AWS_SECRET_ACCESS_KEY'] = credentials.secretAccessKey

  const executable = await findMiniStack(await cleanUp.directory(), signal)
  const site = await openSite({ executable, iam: 'ignored', app: 'example.mjs', cleanUp, signal })
  const clientOptions = { endpoint: site.endpoint, region: REGION, credentials }
  const lambda = new LambdaClient(clientOptions)
  const cloudFormation = new CloudFormationClient(clientOptions)

  const proxy = await startProxy(site.endpoint, {
    ...createRedriveOperations(new SQS({ ...clientOptions, useQueueUrlAsEndpoint: false })),
    async 'secretsmanager.RotateSecret'({ SecretId = '' }) {
      if (rotation === 'performed') {
        await runRotationSteps(lambda, SecretId)
      }
      return {}
    },
  })
  cleanUp.add(() => proxy.close())

  const waitFor: EmulatedAccount['waitFor'] = async (command, condition) => {
    await poll('the command reaches the next step', { seconds: WAIT_SECONDS, intervalMs: 500, signal }, async () => {
      assert(command.isRunning(), `the command ended too early:\n${command.output()}`)
      return (await condition()) ? true : undefined
    })
  }

  return {
    site,
    proxy,
    lambda,
    waitFor,
    bootstrap: async () => mustSucceed(await site.cdk.run('bootstrap', environmentName)),
    start(faults = []) {
      const command = startCommand(proxy.endpoint, ['--account', ACCOUNT], {
        AWS_ENDPOINT_URL_RDS_DATA: site.description.endpoint,
        TMPDIR: site.directory,
        CDK_HOME: path.join(site.directory, 'cdk-home'),
        // The CDK's own template rules take two thirds of each synthesis.
        CDK_VALIDATION: 'false',
        OUTBOX_CHECK_APP: 'node test/rigs/account-check/app.mjs',
        OUTBOX_CHECK_EMULATION: EMULATION,
        EMULATED_MASTER_SECRET: site.cluster.secretArn,
        EMULATED_FAULTS: JSON.stringify(faults),
      })
      cleanUp.add(async () => {
        command.signal('SIGKILL')
        await command.ended
      })
      return command
    },
    async supervise(command, lastLine = 'Maintenance: ') {
      const alarms = new AlarmEvaluator(site.endpoint, lambda, new SQSClient(clientOptions))
      await waitFor(command, () => enableFifoTopic(site.endpoint))
      await waitFor(command, () => command.output().includes('Deployment: passed'))

      let nextEvaluationMs = 0
      await waitFor(command, async () => {
        if (command.output().includes(lastLine)) {
          return true
        }
        if (performance.now() > nextEvaluationMs) {
          await alarms.evaluate()
          nextEvaluationMs = performance.now() + ALARM_INTERVAL_MS
        }
        return false
      })
    },
    async listStacks() {
      const { Stacks = [] } = await cloudFormation.send(new DescribeStacksCommand())
      return Stacks.filter(
        ({ StackName, StackStatus }) => StackName !== 'CDKToolkit' && StackStatus !== 'DELETE_COMPLETE',
      )
    },
    sendExpiryRequest: () => sendExpiryRequest(new SchedulerClient(clientOptions), cloudFormation),
  }
}
