import { existsSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { getSanitizedEnvironment, runProgram, type Exit } from '../../../scripts/support/program.js'
import { ACCOUNT, REGION } from '../../../src/local/protocol/service-call.js'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** Any credentials work. When IAM is enforced, these belong to the emulated account's root user. */
export const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }

/** Returns an environment that directs all AWS requests to `endpoint`. */
export const buildEmulatorEnvironment = (endpoint: string): Record<string, string> => ({
  ...getSanitizedEnvironment(),
  AWS_ENDPOINT_URL: endpoint,
  AWS_REGION: REGION,
  AWS_ACCESS_KEY_ID: credentials.accessKeyId,
  AWS_SECRET_ACCESS_KEY: credentials.secretAccessKey,
  CDK_DISABLE_VERSION_CHECK: '1',
  CDK_DISABLE_CLI_TELEMETRY: 'true',
})

export interface CdkOptions {
  /** The emulated account's endpoint. */
  readonly endpoint: string
  /** Where the CDK writes its account cache, assets and templates. */
  readonly directory: string
  /** `enforced` withholds a permission from the relay and deploys using the caller's credentials. See app.mjs. */
  readonly iam: 'enforced' | 'ignored'
  /** The script that synthesizes the app. */
  readonly app: 'app.mjs' | 'example.mjs'
  readonly signal: AbortSignal
}

type Run = (...args: readonly string[]) => Promise<Exit>

export interface Cdk {
  /** Runs `npx cdk` with these arguments and returns its exit code and output. */
  readonly run: Run
  /** Runs `npx cdk deploy` without approval prompts. */
  readonly deploy: Run
  /** Returns the same CLI for the app in another directory, such as an earlier release. */
  inCheckout(folder: string): Cdk
}

/** Runs the real CDK CLI against an emulated account. */
export function createCdk(options: CdkOptions, checkout = root): Cdk {
  const { endpoint, directory, iam, app: script, signal } = options
  const env = {
    ...buildEmulatorEnvironment(endpoint),
    // Isolate the CDK's cache that maps access keys to accounts.
    CDK_HOME: path.join(directory, 'cdk-home'),
    // The CDK's own template rules take two thirds of each synthesis. The stage "templates" runs them.
    CDK_VALIDATION: 'false',
    CI: '1',
  }

  // The first releases have this rig in another folder.
  const rig = existsSync(path.join(checkout, 'scripts/deploy-check'))
    ? 'scripts/deploy-check'
    : 'test/rigs/deploy-check'
  const app = ['--app', `node --import tsx ${rig}/${script}`, '-c', `iam=${iam}`]
  const commonArgs = ['--no-notices', '--output', path.join(directory, 'cdk.out'), ...app]
  const logFile = path.join(directory, 'logs', 'cdk.log')

  const run: Run = (...args) =>
    runProgram('npx', ['cdk', ...args, ...commonArgs], { env, cwd: checkout, logFile, signal })
  return {
    run,
    deploy: (...args) => run('deploy', '--require-approval', 'never', '--progress', 'events', ...args),
    inCheckout: (folder) => createCdk(options, folder),
  }
}

/** The environment to bootstrap. */
export const environmentName = `aws://${ACCOUNT}/${REGION}`
