import { execFile, type ExecFileOptions } from 'node:child_process'
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { build } from 'esbuild'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const run = promisify(execFile)

export type ModuleKind = 'esm' | 'cjs'

/** What `npm publish` would upload. */
export interface PackedPackage {
  readonly tarball: string
  readonly bytes: number
  readonly files: readonly string[]
}

export interface Ended {
  readonly code: number | null
  readonly out: string
  readonly err: string
}

/** A project with the package unpacked in its `node_modules`, as npm would leave it. */
export interface Project {
  readonly folder: string
  /** The folder that contains the unpacked package. */
  readonly packageFolder: string
  /**
   * Runs `body` in an async function after importing or requiring `imports`. With `bundledAs`, the program is first
   * bundled and minified in that format, as `NodejsFunction` does.
   */
  run(
    kind: ModuleKind,
    imports: Readonly<Record<string, readonly string[]>>,
    body: string,
    bundledAs?: ModuleKind,
  ): Promise<Ended>
  /** Runs Node.js with these arguments in the project's folder. */
  node(...args: readonly string[]): Promise<Ended>
  /** Runs one of the package's commands through its link in `node_modules/.bin`. */
  command(name: string, ...args: readonly string[]): Promise<Ended>
}

/** Builds the package and packs it into `folder` without contacting a registry. */
export async function packPackage(folder: string): Promise<PackedPackage> {
  await run(process.execPath, [path.join(root, 'scripts/build-package.mjs')])
  const env = { ...process.env, npm_config_cache: path.join(folder, 'npm'), npm_config_offline: 'true' }
  const { stdout } = await run('npm', ['pack', '--ignore-scripts', '--json', '--pack-destination', folder], {
    cwd: root,
    env,
  })

  type Packed = {
    readonly filename: string
    readonly size: number
    readonly files: readonly { readonly path: string }[]
  }
  // npm 12 prints an object keyed by name, while older versions print an array.
  const [packed] = Object.values(JSON.parse(stdout) as Record<string, Packed>)
  if (packed === undefined) {
    throw new Error(`npm pack answered ${stdout}`)
  }

  return {
    tarball: path.join(folder, packed.filename),
    bytes: packed.size,
    files: packed.files.map((file) => file.path),
  }
}

/**
 * Unpacks the tarball into a new project. The `installed` packages are linked from this repository, so their
 * dependencies resolve there too.
 */
export async function createProject(folder: string, tarball: string, installed: readonly string[]): Promise<Project> {
  const modules = path.join(folder, 'node_modules')
  const packageFolder = path.join(modules, 'aurora-outbox-relay')
  await mkdir(packageFolder, { recursive: true })
  await run('tar', ['-xzf', tarball, '-C', packageFolder, '--strip-components=1'])
  await writeFile(path.join(folder, 'package.json'), '{ "private": true }')

  for (const name of installed) {
    await mkdir(path.dirname(path.join(modules, name)), { recursive: true })
    await symlink(path.join(root, 'node_modules', name), path.join(modules, name))
  }

  const { bin } = JSON.parse(await readFile(path.join(packageFolder, 'package.json'), 'utf8')) as {
    bin: Record<string, string>
  }
  await mkdir(path.join(modules, '.bin'))
  for (const [name, file] of Object.entries(bin)) {
    await symlink(path.join(packageFolder, file), path.join(modules, '.bin', name))
  }

  const env = buildEnvironment(path.dirname(folder))
  let programCount = 0
  return {
    folder,
    packageFolder,
    run: async (kind, imports, body, bundledAs) => {
      const file = path.join(folder, `program-${++programCount}.${kind === 'esm' ? 'mjs' : 'cjs'}`)
      const lines = Object.entries(imports).map(([from, names]) =>
        kind === 'esm'
          ? `import { ${names.join(', ')} } from '${from}'`
          : `const { ${names.join(', ')} } = require('${from}')`,
      )
      await writeFile(file, `${lines.join('\n')}\nasync function main() {\n${body}\n}\nvoid main()\n`)
      return runUntilExit(process.execPath, [bundledAs === undefined ? file : await bundle(file, bundledAs)], {
        cwd: folder,
        env,
      })
    },
    node: (...args) => runUntilExit(process.execPath, args, { cwd: folder, env }),
    command: (name, ...args) => runUntilExit(path.join(modules, '.bin', name), args, { cwd: folder, env }),
  }
}

async function bundle(file: string, format: ModuleKind): Promise<string> {
  const outfile = `${file}.bundle.${format === 'esm' ? 'mjs' : 'cjs'}`
  // An ES module needs this for every CommonJS package in it.
  const js =
    format === 'esm'
      ? "import { createRequire as createOwn } from 'node:module'; const require = createOwn(import.meta.url);"
      : ''
  const external = ['@aws-sdk/*', 'aws-cdk-lib', 'constructs']
  const options = { bundle: true, minify: true, platform: 'node', logLevel: 'silent' } as const
  await build({ ...options, entryPoints: [file], outfile, format, external, banner: { js } })
  return outfile
}

/** Removes inherited AWS and outbox settings, and redirects temporary files to `tempFolder`. */
function buildEnvironment(tempFolder: string): Record<string, string | undefined> {
  const inheritedVariables = Object.entries(process.env).filter(([name]) => !/^(AWS|OUTBOX)_/.test(name))
  return {
    ...Object.fromEntries(inheritedVariables),
    TMPDIR: tempFolder,
    AWS_EC2_METADATA_DISABLED: 'true',
    CDK_VALIDATION: 'false',
    // Nothing listens on this port.
    HTTP_PROXY: 'http://127.0.0.1:9',
    HTTPS_PROXY: 'http://127.0.0.1:9',
  }
}

/** Runs a program and returns its result, even if it fails. */
export function runUntilExit(file: string, args: readonly string[], options: ExecFileOptions = {}): Promise<Ended> {
  return new Promise((resolve) => {
    const child = execFile(file, args, { ...options, encoding: 'utf8', maxBuffer: 16 * 2 ** 20 }, (_, out, err) =>
      resolve({ code: child.exitCode, out, err }),
    )
  })
}
