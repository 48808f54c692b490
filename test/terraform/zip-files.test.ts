import { readdirSync, readFileSync } from 'node:fs'
import { unzipSync } from 'fflate'
import { expect, it, vi } from 'vitest'
import { zipHandler } from '../../scripts/terraform/zip-files.mjs'

const readZipFile = (handler: string): Buffer => readFileSync(`deploy/terraform/handlers/${handler}.zip`)

it("migrate.zip contains the handler's entire build directory", () => {
  const entries = Object.entries(unzipSync(readZipFile('migrate')))
  const files = readdirSync('dist/lambdas/migrate', { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  )

  expect(entries).toHaveLength(files.length)
  expect(entries.filter(([name, bytes]) => !readFileSync(`dist/lambdas/migrate/${name}`).equals(bytes))).toEqual([])
})

it('rebuilding monitor.zip at another time and in another time zone produces identical bytes', async ({
  onTestFinished,
}) => {
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs())
  vi.stubEnv('TZ', 'Pacific/Auckland').setSystemTime('2040-06-01')

  expect(readZipFile('monitor').equals(await zipHandler('monitor'))).toBe(true)
})
