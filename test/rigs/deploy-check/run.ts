// `npm run rig -- deploy-check` deploys the stack to MiniStack, a third-party AWS emulator, and tests it against the local
// Data API. Requires Python 3.15 with venv, or the path to MiniStack in OUTBOX_MINISTACK. The last line of output is `N
// passed, N failed`. For limitations, see docs/contributing/aws.md.
import { parseArgs } from 'node:util'
import { build } from '../../../scripts/build.mjs'
import { CleanUp, abortOnSignal } from '../../../scripts/support/cleanup.js'
import { tail, getFailureMessage } from '../../../scripts/support/failure.js'
import { reportResults, type Result } from '../../../scripts/support/results.js'
import { runSteps } from '../../../scripts/support/steps.js'
import { writeZipFiles } from '../../../scripts/terraform/zip-files.mjs'
import { firstRelease, latestRelease } from '../../upgrade/support/releases.js'
import { credentials } from './cdk.js'
import { enforcedSteps } from './enforced-run.js'
import { exampleSteps } from './example-run.js'
import { findMiniStack } from './ministack.js'
import { plainSteps } from './plain-run.js'
import { serverlessSteps } from './serverless-run.js'
import { openSite } from './site.js'
import { terraformDriftSteps, terraformSteps } from './terraform-run.js'
import { createUpgradeRun } from './upgrade-run.js'

/** Seven minutes on a quiet machine; beyond this, something hangs. */
const LIMIT_SECONDS = 900

const { values: flags } = parseArgs({
  options: { only: { type: 'string', multiple: true }, logs: { type: 'boolean', default: false } },
})

// The local Data API uses these credentials to read secrets from MiniStack as its root user.
process.env['AWS_ACCESS_KEY_ID'] = credentials.accessKeyId
process.env['AWS_SECRET_ACCESS_KEY'] = credentials.secretAccessKey
delete process.env['AWS_SESSION_TOKEN']

const cleanUp = new CleanUp()
const overdue = new AbortController()
const signal = AbortSignal.any([abortOnSignal(), overdue.signal])
setTimeout(() => overdue.abort(new Error(`not done within ${LIMIT_SECONDS} s`)), LIMIT_SECONDS * 1000).unref()

const runs = [
  { name: 'deploy', iam: 'ignored', app: 'app.mjs', steps: plainSteps },
  { name: 'iam', iam: 'enforced', app: 'app.mjs', steps: enforcedSteps },
  { name: 'example', iam: 'ignored', app: 'example.mjs', steps: exampleSteps },
  { name: 'serverless', iam: 'ignored', app: 'example.mjs', steps: serverlessSteps },
  { name: 'upgrade', iam: 'ignored', app: 'app.mjs', steps: createUpgradeRun(firstRelease) },
  { name: 'upgrade', iam: 'ignored', app: 'app.mjs', steps: createUpgradeRun(latestRelease) },
  { name: 'terraform', iam: 'ignored', app: 'app.mjs', steps: terraformSteps },
  { name: 'terraform-drift', iam: 'ignored', app: 'app.mjs', steps: terraformDriftSteps },
] as const

/** Executes a run in a separate account. Setup errors count as failures. */
async function run({ name, iam, app, steps }: (typeof runs)[number], executable: string): Promise<readonly Result[]> {
  try {
    const site = await openSite({ executable, iam, app, cleanUp, signal })
    const results = await runSteps(name, await steps(site, signal), signal)
    const hasPassed = results.every(({ failure }) => failure === undefined)
    if (!hasPassed || flags.logs) {
      console.log(`MiniStack of ${name}:\n${tail(site.miniStack.output(), flags.logs ? 10_000 : 60)}`)
    }
    return results
  } catch (error) {
    return reportFailure(name, error)
  }
}

function reportFailure(name: string, error: unknown): readonly Result[] {
  const failure = getFailureMessage(error)
  console.log(`FAILED ${name}: ${failure}`)
  return [{ name, failure }]
}

async function main(): Promise<readonly Result[]> {
  // Build first because every run and CDK call reads the handlers from dist/.
  await build()
  const executable = await findMiniStack(await cleanUp.directory(), signal)

  // Those runs need OpenTofu, which `.ci/run deploy-terraform` installs.
  const selectedRuns = runs.filter(({ name }) => flags.only?.includes(name) ?? !name.startsWith('terraform'))
  if (selectedRuns.some(({ name }) => name.startsWith('terraform'))) {
    await writeZipFiles()
  }
  return (await Promise.all(selectedRuns.map((selectedRun) => run(selectedRun, executable)))).flat()
}

const results = await main().catch((error: unknown) => reportFailure('start', error))
await cleanUp.run()
reportResults(results)
