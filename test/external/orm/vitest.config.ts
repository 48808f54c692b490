import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/external/orm/*.test.ts'],
    testTimeout: 60_000,
    hookTimeout: 60_000,
    globalSetup: ['test/support/global-setup.ts', 'test/support/mysql-setup.ts'],
  },
})
