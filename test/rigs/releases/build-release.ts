import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { chmod, mkdir, mkdtemp, rename, rm, symlink } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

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
  if (existsSync(folder)) return folder

  // Concurrent callers each build in a folder of their own, and the first rename wins. A killed build leaves no lock behind.
  await mkdir(cache, { recursive: true })
  const staging = await mkdtemp(path.join(cache, 'staging-'))
  try {
    await chmod(staging, 0o755)
    await extractCommit(commit, staging)
    await symlink(path.relative(staging, path.join(root, 'node_modules')), path.join(staging, 'node_modules'))
    await run(process.execPath, ['scripts/build.mjs'], { cwd: staging })
    await rename(staging, folder).catch((error: unknown) => {
      if (!existsSync(folder)) throw error
    })
    return folder
  } finally {
    await rm(staging, { recursive: true, force: true })
  }
}

async function resolveCommit(revision: string): Promise<string> {
  try {
    const { stdout } = await run('git', ['rev-parse', '--verify', '--end-of-options', `${revision}^{commit}`], { cwd: root })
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
  await run('git', ['archive', '--output', archive, commit], { cwd: root })
  await run('tar', ['-xf', archive, '-C', folder])
  await rm(archive)
}
