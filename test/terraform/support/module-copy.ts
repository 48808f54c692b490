// The tests can only install AWS provider 6.46, which rejects the module's runtime. They therefore use a copy of the
// module that this provider accepts. Delete this file when scripts/fetch-tool.sh installs the required provider.
import { cp, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'

const MODULE = new URL('../../../deploy/terraform', import.meta.url)
const RUNTIME = 'nodejs26.x'
const TESTED_RUNTIME = 'nodejs24.x'

/** Copies the module to `directory`, and rewrites its runtime and its provider constraint. */
export async function copyModule(directory: string): Promise<void> {
  await cp(MODULE, directory, { recursive: true })
  await rewriteFile(path.join(directory, 'functions.tf'), /(?<=runtime += ").*(?=")/g, (runtime) => {
    // Otherwise, `restoreRuntime` would hide a function that was left on the earlier runtime.
    if (runtime !== RUNTIME) {
      throw new Error(`functions.tf specifies ${runtime}, but the tests expect ${RUNTIME}`)
    }
    return TESTED_RUNTIME
  })
  await rewriteFile(path.join(directory, 'versions.tf'), />= 6\.\d+/g, () => '>= 6.46')
}

/** Returns the module's runtime for a function that was planned from the copy. */
export const restoreRuntime = (runtime: string): string => (runtime === TESTED_RUNTIME ? RUNTIME : runtime)

async function rewriteFile(file: string, pattern: RegExp, replace: (match: string) => string): Promise<void> {
  const text = await readFile(file, 'utf8')
  await writeFile(file, text.replaceAll(pattern, replace))
}
