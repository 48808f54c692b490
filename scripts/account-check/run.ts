// `npm run account-check -- --account ID` deploys a throwaway stack to an AWS account, checks it and deletes it. It
// exits with 1 if a check didn't pass, with 2 if it didn't start, and with 3 if resources may remain. See
// docs/guide/account-check.md. The npm script uses `exec` because Ctrl-C would otherwise end npm's shell and discard
// the exit code.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { CloudFormationClient } from '@aws-sdk/client-cloudformation'
import { STSClient } from '@aws-sdk/client-sts'
import { build, root } from '../build.mjs'
import { getFailureMessage } from '../support/failure.js'
import { buildChecks } from './checks/all.js'
import { requestHandler } from './deployed-outbox.js'
import { checkAccount, confirmPlan, DELETION_MINUTES, type Plan } from './plan.js'
import { createPrograms } from './programs.js'
import { formatDifferences, formatObservation, formatReport } from './report.js'
import { CheckRunner, isSuccessful, type Check, type CheckResult } from './runner.js'
import { ThrowawayStack } from './stack.js'

const EXIT = { passed: 0, failed: 1, notStarted: 2, resourcesRemain: 3 } as const

interface Run {
  readonly plan: Plan
  readonly sts: STSClient
  readonly stack: ThrowawayStack
  readonly commit: string
  readonly directory: string
}

/** Does everything that can fail without leaving resources behind. */
async function prepare(): Promise<Run> {
  const sts = new STSClient({ requestHandler })
  const plan = await confirmPlan(sts, process.argv.slice(2))
  const cloudFormation = new CloudFormationClient({ requestHandler, credentials: sts.config.credentials })
  const stack = new ThrowawayStack(cloudFormation, plan.stackName)
  await stack.checkDeletable()

  await build()
  return { plan, sts, stack, commit: readCommit(), directory: mkdtempSync(path.join(tmpdir(), `${plan.stackName}-`)) }
}

function readCommit(): string {
  try {
    const args = ['describe', '--always', '--dirty', '--exclude', '*']
    return execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: 'pipe', timeout: 60_000 }).trim()
  } catch {
    return "unknown, because the folder isn't a Git clone"
  }
}

/** Returns a signal for stopping the checks. From now on, the process ends only after it tries to delete the stack. */
function catchInterruptions(): AbortSignal {
  const interruption = new AbortController()
  const interrupt = (): void => interruption.abort(new Error('interrupted'))

  // Repeated signals have no effect. npm forwards the terminal's Ctrl-C a second time.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, interrupt)
  }
  // Writing to a closed terminal fails.
  process.stdout.on('error', interrupt)
  process.stderr.on('error', interrupt)
  process.on('uncaughtException', (error) => {
    console.error(error)
    interrupt()
  })
  return interruption.signal
}

/** Returns a command that first looks for the stack, because a deletion also succeeds in the wrong account. */
function formatDeletionCommand({ account, region, stackName }: Plan): string {
  const flags = `--region ${region} --stack-name ${stackName}`
  return [
    `  # Use credentials for account ${account}.`,
    `  aws cloudformation describe-stacks ${flags} --query 'Stacks[0].StackStatus' &&`,
    `  aws cloudformation delete-stack ${flags}`,
  ].join('\n')
}

async function removeStack({ plan, sts, stack }: Run): Promise<string> {
  const seen = await stack.remove()
  // The stack would also be missing if refreshed credentials belonged to another account.
  await checkAccount(sts, plan)
  return seen
}

async function checkAndRemove(run: Run): Promise<number> {
  const { plan, stack, commit, directory } = run
  // This is the exit code if an unexpected error ends the run.
  process.exitCode = EXIT.resourcesRemain
  const signal = catchInterruptions()
  const reportFile = path.join(directory, 'report.md')
  const deletionCommand = formatDeletionCommand(plan)
  console.log(`The report is saved to ${reportFile} after each check.`)
  console.log(`To stop and delete the stack, press Ctrl-C and wait. If this command is killed, run:`)
  console.log(`${deletionCommand}\nOtherwise, a schedule deletes the stack at ${plan.expiresAt}.\n`)

  const checks = buildChecks(stack, createPrograms(plan, directory, signal), signal)
  const removal: Check = {
    name: 'Deletion',
    minutes: DELETION_MINUTES,
    probes: [{ expected: 'the stack and all of its resources are deleted', run: () => removeStack(run) }],
  }
  const checkNames = [...checks, removal].map(({ name }) => name)
  // Tests describe the results that they force.
  const emulation = process.env['OUTBOX_CHECK_EMULATION']

  const results: CheckResult[] = []
  function record(result: CheckResult): void {
    results.push(result)
    for (const observation of result.observations.filter(({ outcome }) => outcome === 'Failed')) {
      console.log(`${formatObservation(observation)}\n`)
    }
    saveReport(reportFile, formatReport({ ...plan, commit, emulation, checkNames, results }))
  }

  const runner = new CheckRunner(console.log, signal)
  try {
    for (const check of checks) {
      record(await runner.run(check))
    }
  } finally {
    // The deletion can't be interrupted.
    record(await new CheckRunner(console.log).run(removal))
  }

  for (const block of formatDifferences(results)) {
    console.log(`\n${block}`)
  }
  console.log(`\nThe report is in ${reportFile}`)
  if (results.at(-1)?.outcome !== 'Passed') {
    console.log('Resources may remain and cost money. Renew your credentials if they expired, and run:')
    console.log(deletionCommand)
    console.log('Then follow "If the stack remains" in docs/guide/account-check.md.')
    return EXIT.resourcesRemain
  }
  console.log('The stack is gone.')
  return results.every(isSuccessful) ? EXIT.passed : EXIT.failed
}

/** Doesn't throw, because a full disk must not prevent the deletion. */
function saveReport(file: string, markdown: string): void {
  try {
    writeFileSync(file, markdown)
  } catch (error) {
    console.error(`The report couldn't be saved: ${getFailureMessage(error)}`)
  }
}

process.exitCode = await prepare().then(checkAndRemove, (error: unknown) => {
  console.error(getFailureMessage(error))
  return EXIT.notStarted
})
