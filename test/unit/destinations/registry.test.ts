import { build } from 'esbuild'
import { expect, it } from 'vitest'
import type { z } from 'zod'
import { destinationTypes, getDestinationKind } from '../../../src/destinations/kinds.js'
import { loadConnect } from '../../../src/destinations/publishers.js'

it.each(destinationTypes)(
  'the %s destination type is registered with a matching schema and a connect function',
  async (type) => {
    const { shape } = getDestinationKind({ type }).configSchema as z.ZodType as z.ZodObject<{ type: z.ZodLiteral }>

    expect(shape.type.value).toBe(type)
    expect(await loadConnect(type)).toBeTypeOf('function')
  },
)

it('the registry of destination types imports no package except zod, even lazily', async () => {
  const { metafile } = await build({
    entryPoints: ['src/destinations/kinds.ts'],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    metafile: true,
    write: false,
  })
  const imported = Object.values(metafile.outputs).flatMap(({ imports }) => imports.map(({ path }) => path))

  expect(new Set(imported.filter((name) => !name.startsWith('node:')))).toEqual(new Set(['zod']))
})
