import { build } from 'esbuild'
import { expect, it } from 'vitest'

it.each([
  ['pg', 25_000],
  ['mysql2', 25_000],
  ['drizzle', 29_000],
  ['kysely', 25_000],
  ['prisma', 25_000],
  ['sql', 25_700],
])("the %s entry point's createOutbox bundles to less than %i bytes", async (name, limitBytes) => {
  const { outputFiles } = await build({
    stdin: { contents: `export { createOutbox } from './dist/esm/src/client/drivers/${name}.js'`, resolveDir: '.' },
    bundle: true,
    minify: true,
    write: false,
    platform: 'node',
    format: 'esm',
    packages: 'external',
  })

  expect(outputFiles[0]?.contents.length).toBeLessThan(limitBytes)
})
