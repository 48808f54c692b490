import { chmodSync, mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, onTestFinished } from 'vitest'

/** Creates a folder that's removed when the current test ends. */
export const createTestFolder = (): string => createFolder(onTestFinished)

/** Creates a folder that's removed when the current file or `describe` block ends. */
export const createSuiteFolder = (): string => createFolder(afterAll)

function createFolder(atEnd: (action: () => Promise<void>) => void): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'outbox-test-'))
  atEnd(() => rm(folder, { recursive: true, force: true }))
  // Under root, a database server runs as another user that needs access to the folder.
  chmodSync(folder, 0o755)
  return folder
}
