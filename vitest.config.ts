import { defineConfig } from 'vitest/config'
import { findMysqld } from './src/local/mysql/mysqld.js'
import { chromiumPath, hasChromium } from './test/support/chromium.js'

/**
 * One project per test tier (CONTRIBUTING.md): `npx vitest run --project unit`. None has an `exclude`: `npm test` leaves out the slow
 * files by that option, and a project's own would win.
 */
const tier = (
  name: string,
  options: {
    timeoutMs: number
    needsServices?: boolean
    alone?: boolean
    shared?: boolean
    only?: string
    setupFiles?: string[]
    globalSetup?: string
  },
) => ({
  extends: true as const,
  test: {
    name,
    include: [options.only ?? `test/${name}/**/*.test.ts`],
    testTimeout: options.timeoutMs,
    hookTimeout: 120_000,
    setupFiles: options.setupFiles ?? [],
    // files that keep nothing to themselves in a module load the code of the product once, not each anew
    isolate: options.shared !== true,
    // after all the others and one file at a time
    ...(options.alone === true ? { maxWorkers: 1, sequence: { groupOrder: 1 } } : {}),
    ...(options.needsServices === true ? { globalSetup: ['test/support/global-setup.ts'] } : {}),
    ...(options.globalSetup === undefined ? {} : { globalSetup: [options.globalSetup] }),
  },
})

/** The files of test/integration that the project "mysql" runs too. */
const onBothEngines = [
  'queue/*',
  'races/{race,relays,services,operators,commit-order,key-locks}',
  'plans',
  'statistics.slow',
  'list-events',
  'cleanup-live',
]

const hasMysql =
  process.env.OUTBOX_MYSQL_URL !== undefined ||
  (await findMysqld().then(
    () => true,
    () => false,
  ))
// this file is read once for each project
const said = globalThis as { noMysql?: true; noChromium?: true }
if (!hasMysql && said.noMysql !== true) {
  said.noMysql = true
  process.stderr.write('The project "mysql" is left out: there is no mysqld on the PATH (scripts/fetch-tool.sh gets one).\n')
}
if (!hasChromium && said.noChromium !== true) {
  said.noChromium = true
  process.stderr.write(
    `The project "browser" is left out: there is no ${chromiumPath} (apt-get install chromium, or OUTBOX_CHROMIUM names one).\n`,
  )
}

export default defineConfig({
  test: {
    // most tests wait for a database, a timer or a process: more files at once than cores
    maxWorkers: 4,
    // a condition that is waited for may take long on a busy machine, and takes no longer than it must
    expect: { poll: { timeout: 15_000 } },
    // seven lines from each process on Node 20
    env: { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' },
    // Node.js loads built files, also those of earlier releases, as they are.
    server: { deps: { external: [/\/dist\/(esm|cjs|lambdas|local)\//] } },
    reporters:
      process.env.OUTBOX_TEST_RESULTS === undefined
        ? ['default']
        : ['default', ['json', { outputFile: process.env.OUTBOX_TEST_RESULTS }]],
    coverage: { provider: 'v8', include: ['src/core/**/*.ts', 'src/store/**/*.ts'], reporter: ['text', 'json-summary'] },
    projects: [
      tier('unit', { timeoutMs: 30_000, shared: true }),
      tier('property', { timeoutMs: 60_000, shared: true }),
      tier('contract', { timeoutMs: 120_000, needsServices: true, shared: true }),
      tier('integration', { timeoutMs: 120_000, needsServices: true, shared: true }),
      ...(!hasMysql
        ? []
        : [
            tier('mysql', {
              timeoutMs: 120_000,
              alone: true,
              only: `test/{mysql/**/*,upgrade/**/mysql*,integration/{${onBothEngines.join(',')}}}.test.ts`,
              globalSetup: 'test/support/mysql-setup.ts',
            }),
          ]),
      tier('infra', { timeoutMs: 60_000, needsServices: true, shared: true, setupFiles: ['test/infra/remove-assemblies.ts'] }),
      tier('e2e', { timeoutMs: 120_000, needsServices: true, shared: true }),
      tier('upgrade', { timeoutMs: 300_000, needsServices: true, only: 'test/upgrade/**/!(mysql*).test.ts' }),
      ...(hasChromium ? [tier('browser', { timeoutMs: 60_000, needsServices: true, alone: true })] : []),
      // These install and start other servers, so they run only when they are asked for by name.
      ...['brokers', 'full']
        .filter((name) => process.argv.some((argument) => argument === name || argument === `--project=${name}`))
        .map((name) => tier(name, { timeoutMs: 300_000, needsServices: true, alone: name === 'full' })),
      // most of it waits for leases that run out; eight relays want the machine to themselves
      tier('chaos', { timeoutMs: 300_000, needsServices: true, only: 'test/chaos/!(eight-relays)*.test.ts' }),
      tier('chaos-alone', { timeoutMs: 300_000, needsServices: true, alone: true, only: 'test/chaos/eight-relays*.test.ts' }),
    ],
  },
})
