import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: ['test/*.test.ts'],
    reporters: 'verbose',
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // On Node.js 20, the AWS SDK would print a long warning for each file.
    env: { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: 'true' },
  },
})
