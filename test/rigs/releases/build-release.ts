import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, mkdir, mkdtemp, readdir, rename, rm, symlink } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { isAlive } from '../../../src/local/server/processes.js'

const run = promisify(execFile)
const root = fileURLToPath(new URL('../../..', import.meta.url))
const cache = path.join(root, 'dist/releases')

/**
 * Builds a released commit or tag from git, once, and returns the folder that holds its sources and its `dist/`.
 * The build uses this checkout's `node_modules`. Callers share the folder, so they must not change it.
 *
 * @example
 * const cli = path.join(await buildRelease('506ee93'), 'dist/esm/bin/outbox.js')
 */
export async function buildRelease(revision: string): Promise<string> {
  const commit = await resolveCommit(revision)
  const folder = path.join(cache, commit)
  if (existsSync(folder)) {
    return folder
  }

  // Each caller builds in a separate folder, and the first rename wins.
  await mkdir(cache, { recursive: true })
  const staging = await mkdtemp(path.join(cache, `staging-${commit}-${Date.now()}-${process.pid}-`))
  try {
    await waitForEarlierBuild(staging, `staging-${commit}-`)
    if (existsSync(folder)) {
      return folder
    }

    await chmod(staging, 0o755)
    await extractCommit(commit, staging)
    await symlink(path.relative(staging, path.join(root, 'node_modules')), path.join(staging, 'node_modules'))
    await run(process.execPath, ['scripts/build.mjs'], { cwd: staging })

    await rename(staging, folder).catch((error: unknown) => {
      if (!existsSync(folder)) {
        throw error
      }
    })
    return folder
  } finally {
    await rm(staging, { recursive: true, force: true })
  }
}

/** Checks each builder's process because a killed build leaves its folder behind. */
async function waitForEarlierBuild(staging: string, prefix: string): Promise<void> {
  const earlierBuilds = (await readdir(cache)).filter(
    (name) => name.startsWith(prefix) && name < path.basename(staging),
  )

  for (const name of earlierBuilds) {
    const pid = Number(name.split('-').at(-2))
    while (existsSync(path.join(cache, name)) && (await isAlive(pid))) {
      await setTimeout(200)
    }
  }
}

async function resolveCommit(revision: string): Promise<string> {
  try {
    const { stdout } = await run('git', ['rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`], {
      cwd: root,
    })
    return stdout.trim()
  } catch (cause) {
    throw new Error(
      `Cannot build release ${revision}: the git history of ${root} does not have it. ` +
        'In a shallow clone, run "git fetch --unshallow --tags" (GitHub Actions: set "fetch-depth: 0").',
      { cause },
    )
  }
}

async function extractCommit(commit: string, folder: string): Promise<void> {
  const archive = path.join(folder, 'sources.tar')
  // Earlier commits don't pin their line endings, so override the developer's settings.
  await run('git', ['-c', 'core.autocrlf=false', '-c', 'core.eol=lf', 'archive', '--output', archive, commit], {
    cwd: root,
  })
  await run('tar', ['-xf', archive, '-C', folder])
  await rm(archive)
}
