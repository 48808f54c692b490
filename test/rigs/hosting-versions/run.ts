// Runs every combination of test/rigs/hosting on the oldest supported CDK and on the newest one, using the installed
// package. Requires a package registry.
//   npx tsx test/rigs/hosting-versions/run.ts
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { build } from 'esbuild'
import { OLDEST_CDK } from '../../../lib/shared/cdk-version.js'
import manifest from '../../../package.json' with { type: 'json' }
import { tail } from '../../../scripts/support/failure.js'
import type { Step } from '../../../scripts/support/steps.js'
import { openWorkspace } from '../../../scripts/support/workspace.js'

const { directory, run, finish } = await openWorkspace()
let tarball = ''

const packStep: Step = {
  name: 'the package builds',
  onFailure: 'ends-the-run',
  async check() {
    await run('.', ['npm', 'pack', '--pack-destination', directory])
    tarball = (await readdir(directory)).find((file) => file.endsWith('.tgz')) ?? ''
    return tarball
  },
}

function createHostingStep(cdkVersion: string): Step {
  return {
    name: `every combination follows the rules on aws-cdk-lib@${cdkVersion}`,
    async check() {
      const project = path.join(directory, cdkVersion)
      await mkdir(project)
      await writeFile(path.join(project, 'package.json'), '{ "private": true }')
      const packages = [`aws-cdk-lib@${cdkVersion}`, 'constructs', `../${tarball}`]
      await run(project, ['npm', 'install', '--no-audit', '--no-fund', ...packages])

      // Bundle the rig into the project so that its apps import the project's CDK.
      const outfile = path.join(project, 'hosting.mjs')
      const entryPoints = ['test/rigs/hosting/run.ts']
      await build({ entryPoints, outfile, bundle: true, packages: 'external', platform: 'node', format: 'esm' })
      const packageFolder = `node_modules/${manifest.name}`
      const printed = await run(project, [process.execPath, outfile, '--all', '--package', packageFolder])

      const cdkManifest = await readFile(path.join(project, 'node_modules/aws-cdk-lib/package.json'), 'utf8')
      const { version } = JSON.parse(cdkManifest) as { readonly version: string }
      return `${tail(printed, 1)} on ${version}`
    },
  }
}

await finish('hosting-versions', [packStep, createHostingStep(OLDEST_CDK), createHostingStep('latest')])
