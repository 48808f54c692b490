import { readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import type pg from 'pg'
import type { createInbox, createOutbox, eraseEvents, sqsHandler } from '../../../src/client/drivers/pg.js'
import type { startLocalStack } from '../../../src/local/stack.js'
import type { migrate, migrateInbox } from '../../../src/store/migrate/migrator.js'
import type { inboxSql, schemaSql } from '../../../src/store/migrate/schema-sql.js'
import type { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import type { configure } from '../../../src/store/routing/configure.js'
import { buildRelease } from '../../rigs/releases/build-release.js'
import { firstRelease, schemaVersions, type ReleasedCommit } from './releases.js'

export interface ClientLibrary {
  readonly createOutbox: typeof createOutbox
  /** Up to 0.18.0, `consumer` is optional. */
  readonly createInbox: (options: {
    database: pg.Pool
    schema?: string
    consumer?: string
    ownsUnnamedInbox?: boolean
  }) => ReturnType<typeof createInbox>
  readonly eraseEvents: typeof eraseEvents
  readonly sqsHandler: typeof sqsHandler
}

export type Release = Awaited<ReturnType<typeof loadRelease>>

/** Builds a release from Git and loads its code. */
export async function loadRelease(commit: ReleasedCommit) {
  const folder = await buildRelease(commit)
  const sources = path.join(folder, 'dist/esm/src')
  const files = readdirSync(sources, { recursive: true, encoding: 'utf8' })

  // Modules have moved between folders, so find each by the end of its path.
  const load = (ending: string): unknown => {
    const file = files.find((candidate) => `/${candidate}`.endsWith(`/${ending}.js`))
    if (file === undefined) {
      throw new Error(`Release ${commit} has no module whose path ends in ${ending}.js.`)
    }
    return createRequire(import.meta.url)(path.join(sources, file))
  }

  return {
    schemaVersion: schemaVersions[commit],
    cli: path.join(folder, 'dist/esm/bin/outbox.js'),
    relayBundle: path.join(folder, 'dist/lambdas/relay/index.mjs'),
    library: { postgres: load('drivers/pg') as ClientLibrary, mysql: load('drivers/mysql2') as ClientLibrary },
    loadLocalStack: () => load('local/stack') as { startLocalStack: typeof startLocalStack },
    ...(load('migrator') as { migrate: typeof migrate; migrateInbox: typeof migrateInbox }),
    ...(load('configure') as { configure: typeof configure }),
    ...(load('outbox-store') as { createOutboxStore: typeof createOutboxStore }),
    ...(load('schema-sql') as { schemaSql: typeof schemaSql; inboxSql: typeof inboxSql }),
  }
}

/** The code of release 0.1.0. */
export const released = await loadRelease(firstRelease)
