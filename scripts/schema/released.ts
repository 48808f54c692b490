// Reads from git what has been released, which the next release must keep.
import { execFileSync } from 'node:child_process'
import { withInstalledNames } from '../../src/store/mysql/routine-text.js'
import type { Manifest } from '../../src/store/shared/manifest.js'
import { routinesIn, type Routine } from './routines.js'

export interface Released {
  /** The version in its package.json. */
  readonly version: string
  /** The MySQL routines that it installs, under their installed names. */
  readonly routines: readonly Routine[]
}

const git = (...args: string[]): string => execFileSync('git', args, { encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 26 })

/** Whatever is on `main` is released. A checkout of a single commit has no branch, and counts as released itself. */
export function findReleasedCommit(): string {
  const refs = git('for-each-ref', '--format=%(refname:short)', 'refs/remotes/origin/main', 'refs/heads/main').split('\n')
  const main = ['origin/main', 'main'].find((ref) => refs.includes(ref))
  return main === undefined ? 'HEAD' : git('merge-base', 'HEAD', main).trim()
}

export function readReleased(commit: string): Released {
  const read = (file: string): string => git('show', `${commit}:${file}`)
  const list = (path: string): readonly string[] => git('ls-tree', '-r', '--name-only', commit, path).split('\n')
  const readFolder = (folder: string): readonly string[] =>
    list(`src/store/mysql/${folder}`)
      .filter((file) => file.endsWith('.sql'))
      .map(read)

  // The sources of 0.2.0 have their installed names, and no manifest.
  const [manifest = ''] = list('src/store/manifest.json')
  const names = manifest === '' ? {} : (JSON.parse(read(manifest)) as Manifest).mysqlRoutines
  return {
    version: (JSON.parse(read('package.json')) as { version: string }).version,
    routines: routinesIn([...readFolder('functions').map((text) => withInstalledNames(text, names)), ...readFolder('released')]),
  }
}
