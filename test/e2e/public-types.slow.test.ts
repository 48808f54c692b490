import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

// These files assert what the public types accept and reject. `npm run lint` checks only the first two, and with
// TypeScript 7.
const typeTests = [
  'test/types/services.ts',
  'test/types/parameters.ts',
  'test/unit/client/define-event.test.ts',
  'test/e2e/sqs-handler.test.ts',
  'test/infra/direct-connection.slow.test.ts',
]

test.for([
  { flag: '--strict', files: typeTests },
  // `tsc --init` enables this flag.
  { flag: '--exactOptionalPropertyTypes', files: typeTests.slice(0, 2) },
])('the type assertions for the public API compile with $flag', { timeout: 600_000 }, ({ flag, files }) => {
  const options =
    `--ignoreConfig --noEmit --strict ${flag} --skipLibCheck --module nodenext --target es2023 --types node`.split(' ')
  const { stdout, stderr } = spawnSync(process.execPath, ['node_modules/typescript/bin/tsc', ...options, ...files], {
    encoding: 'utf8',
  })

  const isRelevant = (line: string) => line.startsWith('error') || files.some((file) => line.startsWith(file))
  expect(stdout.split('\n').filter(isRelevant), stderr).toEqual([])
})
