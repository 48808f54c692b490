// Loads the library from the source or from a build, such as that of an earlier release.
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import type * as dataApi from '../../../src/client/drivers/data-api.js'

/** `folder` contains `dist/esm`. */
export type Build = 'source' | { readonly folder: string }

export type EntryPoint = 'data-api' | 'drizzle' | 'kysely' | 'mysql2' | 'pg' | 'prisma' | 'sql'

const root = fileURLToPath(new URL('../../..', import.meta.url))

/** Every entry point has `createOutbox` and `createInbox`, so the types of `/data-api` stand in for the others. */
export async function loadEntryPoint(build: Build, entry: EntryPoint): Promise<typeof dataApi> {
  const file =
    build === 'source'
      ? path.join(root, `src/client/drivers/${entry}.ts`)
      : path.join(build.folder, `dist/esm/src/client/drivers/${entry}.js`)
  return (await import(file)) as typeof dataApi
}
