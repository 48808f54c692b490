// Runs the CDK CLI, our CLI and the Data API check as child processes.
import path from 'node:path'
import { root } from '../build.mjs'
import { runProgram, type Exit } from '../support/program.js'
import type { Plan } from './plan.js'
import type { Variant } from './template.js'

export interface Programs {
  deploy(variant: Variant): Promise<Exit>
  /** Runs Node.js with these arguments and additional environment variables. */
  runNode(args: readonly string[], env: Readonly<Record<string, string>>): Promise<Exit>
}

/** A program that exceeds its limit is stopped, which fails its check and lets the command go on to the deletion. */
const LIMITS = {
  // This covers 15 minutes for the cluster and a migration that times out after 17.
  deploySeconds: 40 * 60,
  scriptSeconds: 10 * 60,
}

/** @param directory Receives the cloud assembly and the programs' unmasked output. */
export function createPrograms(plan: Plan, directory: string, signal: AbortSignal, limits = LIMITS): Programs {
  // A variable such as OUTBOX_DATABASE_URL would point the CLI at the user's own database.
  const inherited = Object.entries(process.env).filter(
    (entry): entry is [string, string] => entry[1] !== undefined && !entry[0].startsWith('OUTBOX_'),
  )
  const run = (args: readonly string[], env: Readonly<Record<string, string>>, limitSeconds: number): Promise<Exit> =>
    runProgram(process.execPath, args, {
      env: { ...Object.fromEntries(inherited), AWS_REGION: plan.region, NO_COLOR: '1', ...env },
      cwd: root,
      logFile: path.join(directory, 'private.log'),
      signal,
      limitSeconds,
    })

  // Tests wrap the app to adapt its template.
  const app = process.env['OUTBOX_CHECK_APP'] ?? 'node --import tsx scripts/account-check/app.ts'
  return {
    runNode: (args, env) => run(args, env, limits.scriptSeconds),
    deploy(variant) {
      const args = ['node_modules/aws-cdk/bin/cdk', 'deploy', '--app', app, '--output', path.join(directory, 'cdk.out')]
      args.push('--context', `plan=${JSON.stringify(plan)}`, '--context', `variant=${variant}`)
      args.push('--require-approval', 'never', '--progress', 'events', '--no-notices', '--rollback')
      // With a change set, the stack exists before any resource does, so the deletion can't overtake the creation.
      args.push('--method', 'change-set')
      return run(args, { CDK_DISABLE_CLI_TELEMETRY: 'true' }, limits.deploySeconds)
    },
  }
}
