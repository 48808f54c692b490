// Installs and upgrades the package using the manual's command for each package manager, and its fix for ERESOLVE.
//   npx tsx test/rigs/releases/install-commands.ts
// It needs a package registry.
import assert from 'node:assert'
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'
import manifest from '../../../package.json' with { type: 'json' }
import { root } from '../../../scripts/build.mjs'
import type { Step } from '../../../scripts/support/steps.js'
import { openWorkspace } from '../../../scripts/support/workspace.js'
import { readCodeBlocks } from '../../support/manual/code-blocks.js'
import { buildShellVariables, createProject } from './fresh-project.js'

interface PackageManager {
  /** The row's name in the table in install.md. */
  readonly name: string
  /** The npm packages that provide the package manager and its version of Node.js. */
  readonly packages: string
  /** Installs from the lock file, and fails if it's outdated. */
  readonly reinstall: string
  /** Starts Node.js with access to the project's dependencies. */
  readonly node: string
  readonly cli: string
  readonly variables?: Readonly<Record<string, string>>
}

interface App {
  readonly folder: string
  readonly manager: PackageManager
}

const { directory, run, finish } = await openWorkspace()
const registry = await run(root, ['npm', 'config', 'get', 'registry', '--silent'])

const NPX_CLI = `npx --no-install ${manifest.name}`
const NPM_10: PackageManager = {
  name: 'npm',
  packages: 'npm@10 node@26',
  reinstall: 'npm ci',
  node: 'node',
  cli: NPX_CLI,
}
const MANAGERS: readonly PackageManager[] = [
  NPM_10,
  {
    name: 'pnpm',
    packages: 'pnpm@12 node@26',
    reinstall: 'pnpm install --frozen-lockfile',
    node: 'node',
    cli: NPX_CLI,
  },
  {
    name: 'Yarn 1',
    packages: 'yarn@1 node@26',
    reinstall: 'yarn install --frozen-lockfile',
    node: 'node',
    cli: NPX_CLI,
    // Yarn doesn't default to npm's registry. Its shared cache can contain another build of the same version.
    variables: { YARN_REGISTRY: registry, YARN_CACHE_FOLDER: path.join(directory, 'yarn-cache') },
  },
  {
    name: 'Yarn 4',
    packages: '@yarnpkg/cli-dist@4 node@26',
    reinstall: 'yarn install --immutable',
    node: 'yarn node',
    cli: 'yarn outbox',
    variables: {
      YARN_NPM_REGISTRY_SERVER: registry,
      YARN_GLOBAL_FOLDER: path.join(directory, 'yarn-global'),
      YARN_ENABLE_TELEMETRY: 'false',
      // Make Plug'n'Play reject any import that the package doesn't declare.
      YARN_PNP_FALLBACK_MODE: 'none',
    },
  },
  {
    name: 'Bun',
    packages: 'bun@1 node@26',
    reinstall: 'bun install --frozen-lockfile',
    node: 'node',
    cli: NPX_CLI,
    variables: { BUN_INSTALL_CACHE_DIR: path.join(directory, 'bun-cache'), DO_NOT_TRACK: '1' },
  },
]

/** Each of these has a peer dependency that conflicts with one of Drizzle's. */
const CONFLICTING_DEPENDENCIES = {
  'React 18': { '@react-email/render': '0.0.17' },
  'an old OpenTelemetry API': { '@opentelemetry/sdk-trace-base': '1.8.0' },
}

/** The version of a relabeled copy of the package, which the apps upgrade from. */
const EARLIER_VERSION = '0.0.1'

const getTarballName = (version: string): string => `${manifest.name}-${version}.tgz`
const getToolsFolder = ({ name }: PackageManager): string => path.join(directory, `tools-${name.replace(' ', '-')}`)

const gettingStarted = await readFile(path.join(root, 'docs/start/install.md'), 'utf8')
const tableRows = [...gettingStarted.matchAll(/^\| (.+) \| `(.+\.tgz)` \|$/gm)]
const commandsByManager = new Map(tableRows.map(([, name, command]) => [name, command]))

function getInstallCommand({ name }: PackageManager): string {
  const command = commandsByManager.get(name)
  assert(command, `install.md has no command for ${name}`)
  return command
}

function readTarballCommand(page: string, prefix = ''): string {
  const blocks = readCodeBlocks(path.join(root, page), 'sh')
  const command = blocks.find((code) => code.startsWith(prefix) && code.includes('<version>.tgz'))
  assert(command, `${page} has no command that installs the tarball`)
  return command
}

function runInApp({ folder, manager }: App, script: string): Promise<string> {
  return run(folder, ['sh', '-ec', script], { ...buildShellVariables(getToolsFolder(manager)), ...manager.variables })
}

async function packTarballs(): Promise<void> {
  await run(root, ['npm', 'pack', '--pack-destination', directory])

  await run(directory, ['tar', '-xzf', getTarballName(manifest.version)])
  const earlierManifest = { ...manifest, version: EARLIER_VERSION }
  await writeFile(path.join(directory, 'package/package.json'), JSON.stringify(earlierManifest))
  await run(directory, ['tar', '-czf', getTarballName(EARLIER_VERSION), 'package'])
}

async function installTools(manager: PackageManager): Promise<void> {
  const allowScripts = { node: true, bun: true, pnpm: true }
  const folder = await createProject(getToolsFolder(manager), { allowScripts })
  await run(folder, ['npm', 'install', ...manager.packages.split(' ')], buildShellVariables())
}

async function createApp(name: string, manager: PackageManager, dependencies: object): Promise<App> {
  const folder = path.join(directory, `app-${name.replaceAll(' ', '-')}`)
  return { folder: await createProject(folder, { name: 'shop', dependencies }), manager }
}

/** Replaces the tarball in the app's `vendor` folder, and runs one of the manual's commands to install it. */
async function installVersion(app: App, command: string, version: string): Promise<void> {
  const vendor = path.join(app.folder, 'vendor')
  await rm(vendor, { recursive: true, force: true })
  await mkdir(vendor)
  await cp(path.join(directory, getTarballName(version)), path.join(vendor, getTarballName(version)))

  await runInApp(app, command.replace('<version>', version))
}

/** Installs from the lock file, as the app's CI would, and checks which version that installs. */
async function checkReinstall(app: App, version: string): Promise<void> {
  const { reinstall, node } = app.manager
  await runInApp(app, `rm -rf node_modules .pnp.* .yarn\n${reinstall}`)

  const installedVersion = await runInApp(app, `${node} -p "require('${manifest.name}/package.json').version"`)
  assert.strictEqual(installedVersion, version)
}

/** Returns the path and version of each package in npm's lock file. */
async function listLockedVersions({ folder }: App): Promise<string[]> {
  const lock = JSON.parse(await readFile(path.join(folder, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly version?: string }>>
  }
  return Object.entries(lock.packages).map(([location, { version }]) => `${location}@${version}`)
}

function buildManagerStep(manager: PackageManager): Step {
  return {
    name: `${manager.name} installs, upgrades and reinstalls the package, and its CLI and Drizzle driver load`,
    async check() {
      const app = await createApp(manager.name, manager, { 'drizzle-orm': manifest.devDependencies['drizzle-orm'] })

      for (const version of [EARLIER_VERSION, manifest.version]) {
        await installVersion(app, getInstallCommand(manager), version)
        await checkReinstall(app, version)
      }

      const cliOutput = await runInApp(app, `${manager.cli} --version`)
      assert(cliOutput.split('\n').includes(manifest.version), `the CLI printed ${cliOutput}`)

      const program = `
        import { createRequire } from 'node:module'
        import { createOutbox } from '${manifest.name}/drizzle'
        const commonJs = createRequire(import.meta.url)('${manifest.name}/drizzle')
        console.log(typeof createOutbox().write, typeof commonJs.createOutbox().write)`
      await writeFile(path.join(app.folder, 'service.mjs'), program)
      assert.strictEqual(await runInApp(app, `${manager.node} --no-warnings service.mjs`), 'function function')

      const [executable] = manager.reinstall.split(' ')
      return runInApp(app, `echo ${executable} $(${executable} --version) on Node.js $(node --version)`)
    },
  }
}

function buildConflictStep(conflict: string, dependencies: object): Step {
  return {
    name: `beside ${conflict}, npm 10 fails with ERESOLVE, the manual's fix works and npm 10's ci passes`,
    async check() {
      const app = await createApp(conflict, NPM_10, dependencies)
      await runInApp(app, 'npm install')
      const originalVersions = await listLockedVersions(app)

      // npx asks before it downloads that version of npm, so answer as the reader would.
      const fix = readTarballCommand('docs/start/install.md', 'npx npm@').replace('npx', 'npx --yes')
      const installation = { command: getInstallCommand(NPM_10), version: EARLIER_VERSION }
      const upgrade = { command: readTarballCommand('docs/operate/upgrade.md'), version: manifest.version }
      for (const { command, version } of [installation, upgrade]) {
        // The conflict depends on Drizzle's latest release. If it disappears, update the manual.
        await assert.rejects(installVersion(app, `${command.trim()} 2> npm.log`, version))
        assert.match(await readFile(path.join(app.folder, 'npm.log'), 'utf8'), /ERESOLVE[^]+peerOptional drizzle-orm/)

        await installVersion(app, fix, version)
        await checkReinstall(app, version)
        await runInApp(app, 'npm install')
      }

      const finalVersions = await listLockedVersions(app)
      const changedVersions = originalVersions.filter((version) => !finalVersions.includes(version))
      assert.deepStrictEqual(changedVersions, [])
      return `installed and upgraded without changing any of ${originalVersions.length} lock file entries`
    },
  }
}

const steps: readonly Step[] = [
  {
    name: 'the tarball builds, and every package manager in the manual installs',
    onFailure: 'ends-the-run',
    async check() {
      const names = MANAGERS.map(({ name }) => name)
      assert.deepStrictEqual([...commandsByManager.keys()], names)

      await packTarballs()
      for (const manager of MANAGERS) {
        await installTools(manager)
      }
      return names.join(', ')
    },
  },
  ...MANAGERS.map(buildManagerStep),
  ...Object.entries(CONFLICTING_DEPENDENCIES).map(([conflict, dependencies]) =>
    buildConflictStep(conflict, dependencies),
  ),
]

await finish('install commands', steps)
