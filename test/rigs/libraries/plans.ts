// Runs a test of generated plans on installed libraries instead of this repository's own dependencies.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { fileURLToPath } from 'node:url'
import type { EngineName } from '../../../src/store/shared/engine-name.js'

/** A folder with one version of a library, its adapters and a build of this package. */
export interface InstalledService {
  /** The library's name in the manual. */
  readonly name: string
  readonly adapter: string
  readonly version: string
  readonly engines: readonly EngineName[]
  readonly folder: string
}

/** The number of ordinary plans per library and engine. */
const DEFAULT_PLAN_COUNT = '300'

/** Returns whether the test passed on both engines. */
export async function runPlanTest(file: string, services: readonly InstalledService[]): Promise<boolean> {
  const env = {
    OUTBOX_LIBRARY_PLANS: DEFAULT_PLAN_COUNT,
    ...process.env,
    OUTBOX_LIBRARY_SERVICES: JSON.stringify(services),
    OUTBOX_TEST_WITHOUT_BUILD: '1',
  }
  const engines = new Set(services.flatMap((service) => service.engines))
  const projects = [...engines].map((engine) => `--project=${engine}`)

  const child = spawn(
    process.execPath,
    ['node_modules/vitest/vitest.mjs', 'run', '--reporter=verbose', ...projects, file],
    {
      cwd: fileURLToPath(new URL('../../..', import.meta.url)),
      env,
      stdio: 'inherit',
    },
  )
  await once(child, 'exit')
  return child.exitCode === 0
}
