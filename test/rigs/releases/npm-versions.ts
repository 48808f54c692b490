// Runs the manual's install commands with the oldest and the newest npm, and the tutorial's tests with what they
// choose.
//   npx tsx test/rigs/releases/npm-versions.ts
// It needs a package registry. Commit first: the tarball has the working tree, and the git URL has HEAD.
import assert from 'node:assert'
import { cp, mkdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { root } from '../../../scripts/build.mjs'
import type { Step } from '../../../scripts/support/steps.js'
import { openWorkspace } from '../../../scripts/support/workspace.js'
import { findCodeBlocks } from '../../support/manual/code-blocks.js'
import { buildShellVariables, createProject } from './fresh-project.js'

const TOOLCHAINS = [
  { node: 26, npm: 10 },
  { node: 26, npm: 12 },
] as const
type Toolchain = (typeof TOOLCHAINS)[number]

const { directory, run, finish } = await openWorkspace()
const getFolder = (name: string, { npm }: Toolchain): string => path.join(directory, `${name}-${npm}`)

/** Runs a shell script, using the toolchain's `node` and `npm` if specified. */
function runShell(cwd: string, script: string, toolchain?: Toolchain): Promise<string> {
  const toolsFolder = toolchain === undefined ? undefined : getFolder('tools', toolchain)
  return run(cwd, ['sh', '-ec', script], buildShellVariables(toolsFolder))
}

async function installFromGit(): Promise<string> {
  const page = await readFile(path.join(root, 'docs/start/install.md'), 'utf8')
  const block = findCodeBlocks(page, 'sh').find((code) => code.includes('git+<'))
  assert(block, 'install.md has no commands that install from git')
  return block
    .replace(/<URL[^>]*>/, pathToFileURL(root).href)
    .replace('<commit>', await runShell(root, 'git rev-parse HEAD'))
}

function buildSteps(toolchain: Toolchain): readonly Step[] {
  const { node, npm } = toolchain
  return [
    {
      name: `npm ${npm} runs on Node.js ${node}`,
      onFailure: 'ends-the-run',
      async check() {
        const tools = await createProject(getFolder('tools', toolchain), { allowScripts: { node: true } })
        await runShell(tools, `npm install node@${node} npm@${npm}`)
        const versions = await runShell(tools, 'echo $(node --version) $(npm --version 2> /dev/null)', toolchain)
        assert.match(versions, new RegExp(`^v${node}\\.\\S+ ${npm}\\.`))
        return versions
      },
    },
    {
      name: `npm ${npm} installs and reinstalls the tarball, and the tutorial's tests pass on Node.js ${node}`,
      async check() {
        const shop = getFolder('shop', toolchain)
        await cp(path.join(root, 'examples/serverless'), shop, { recursive: true })
        await mkdir(path.join(shop, 'vendor'))

        await runShell(root, `npm pack --pack-destination "${shop}/vendor"`, toolchain)
        await runShell(shop, 'npm install ./vendor/aurora-outbox-relay-*.tgz\nnpm ci', toolchain)

        const sdk = await runShell(
          shop,
          `node -p "require('@aws-sdk/client-rds-data/package.json').version"`,
          toolchain,
        )
        return `${/Tests +(.+)/.exec(await runShell(shop, 'npm test', toolchain))?.[1]}, with the SDK ${sdk}`
      },
    },
    {
      name: `npm ${npm} installs the package from git and reinstalls it with npm ci`,
      async check() {
        const project = await createProject(getFolder('git', toolchain))
        await runShell(project, `${await installFromGit()}npm ci`, toolchain)
        return runShell(project, 'node_modules/.bin/outbox --version', toolchain)
      },
    },
  ]
}

await finish('npm', TOOLCHAINS.flatMap(buildSteps))
