// Decides what a run creates and where, and gets the user's confirmation.
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { GetCallerIdentityCommand, type STSClient } from '@aws-sdk/client-sts'
import { root } from '../build.mjs'
import { requireEngineVersion } from '../../src/config/file/engine.js'
import { parseStackConfig } from '../../src/config/file/parse.js'

export const DATABASE = 'shop'
/** The logical ID of the resource that fails the update. */
export const FAILING_RESOURCE = 'Failing'

export const DELETION_MINUTES = 16
/** The sum of the checks' estimates and the deletion's, rounded up. */
export const ESTIMATED_MINUTES = 70

/** This leaves time for a slow deployment and for several checks that time out. */
const EXPIRY_MS = 3 * 3_600_000

export interface Plan {
  readonly account: string
  readonly region: string
  readonly stackName: string
  readonly installation: string
  readonly engineVersion: string
  /** When the stack starts to delete itself, in ISO 8601 format. */
  readonly expiresAt: string
}

/** Returns the plan if `--account` names the caller's account. Otherwise, throws an error that describes the run. */
export async function confirmPlan(sts: STSClient, args: string[]): Promise<Plan> {
  const { values } = parseArgs({ args, options: { account: { type: 'string' } } })
  const region = await sts.config.region()
  const { Account: account } = await sts.send(new GetCallerIdentityCommand())
  if (account === undefined || values.account !== account) {
    throw new Error(formatConfirmation(values.account, account, region))
  }

  const suffix = randomBytes(4).toString('hex')
  // The SDK measures the offset when the local clock is wrong, which would otherwise postpone the expiry.
  const now = Date.now() + sts.config.systemClockOffset
  return {
    account,
    region,
    stackName: `outbox-check-${suffix}`,
    installation: `check_${suffix}`,
    engineVersion: readEngineVersion(),
    expiresAt: new Date(now + EXPIRY_MS).toISOString(),
  }
}

/** Throws if the credentials no longer belong to the plan's account. */
export async function checkAccount(sts: STSClient, plan: Plan): Promise<void> {
  const { Account: account } = await sts.send(new GetCallerIdentityCommand())
  if (account !== plan.account) {
    throw new Error('your credentials now belong to another account')
  }
}

function formatConfirmation(requestedAccount: string | undefined, account: string | undefined, region: string): string {
  const problem =
    requestedAccount === undefined
      ? '--account is missing'
      : `--account is "${requestedAccount}", but your credentials belong to account ${account}`
  return `Nothing was created because ${problem}.

This command deploys a stack with an Aurora cluster, checks it and deletes it.

  Account   ${account}
  Region    ${region}
  Cost      An estimated 0.40 USD, or 1.10 USD if the stack has to delete itself
  Duration  About ${ESTIMATED_MINUTES} minutes, and your credentials must stay valid for two hours

To proceed, run:
  npm run account-check -- --account ${account}`
}

/** Uses the trial's version so that users can replace a withdrawn version by editing the trial's file. */
function readEngineVersion(): string {
  const trial = parseStackConfig(JSON.parse(readFileSync(path.join(root, 'examples/config/trial-lts.json'), 'utf8')))
  return requireEngineVersion('aurora-postgresql', trial.cluster.create?.engineVersion)
}
