// Sets up a project and a shell that don't inherit anything from this repository's npm.
import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { ProgramOptions } from '../../../scripts/support/program.js'

export async function createProject(folder: string, manifest: object = {}): Promise<string> {
  await mkdir(folder)
  await writeFile(path.join(folder, 'package.json'), JSON.stringify({ private: true, ...manifest }))
  return folder
}

/** Returns the variables for a shell that prefers the programs installed in `toolsFolder`, such as `node` and `npm`. */
export function buildShellVariables(toolsFolder?: string): ProgramOptions['env'] {
  // `npm run` and `npx` pass their own npm's settings on.
  const npmSettings = Object.keys(process.env).filter((name) => /^npm_(?!config_(registry|cache)$)/.test(name))
  const tools = toolsFolder === undefined ? [] : [path.join(toolsFolder, 'node_modules/.bin')]

  return {
    ...Object.fromEntries(npmSettings.map((name) => [name, undefined])),
    PATH: [...tools, process.env['PATH']].join(path.delimiter),
    NO_COLOR: '1',
    npm_config_audit: 'false',
  }
}
