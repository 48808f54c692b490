import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'

export default defineConfig({
  // kysely-data-api needs Kysely 0.27, which is also the oldest version that we support.
  resolve: { alias: { kysely: fileURLToPath(new URL('node_modules/kysely/dist/esm/index.js', import.meta.url)) } },
  test: {
    include: ['test/external/orm/*.test.ts'],
    testTimeout: 60_000,
    hookTimeout: 60_000,
    globalSetup: ['test/support/setup/global-setup.ts', 'test/support/setup/mysql-setup.ts'],
  },
})
