import { existsSync } from 'node:fs'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { fileURLToPath } from 'node:url'
import type { TestProject } from 'vitest/node'
import { startPostgres, type LocalPostgres } from '../../../src/local/postgres/server.js'

declare module 'vitest' {
  interface ProvidedContext {
    /** The superuser's connection string for the `postgres` database on the shared server. */
    postgresUrl: string
  }
}

interface Services {
  readonly postgres: LocalPostgres
  users: number
}

/**
 * Vitest runs this setup once per project, each with a separate module graph. Storing the server globally lets the
 * projects share it. The last project to finish stops it.
 */
const shared = globalThis as { outboxTestServices?: Promise<Services> | undefined }

export async function setup(project: TestProject): Promise<void> {
  const services = await (shared.outboxTestServices ??= start())
  services.users++
  project.provide('postgresUrl', services.postgres.url())
}

export async function teardown(): Promise<void> {
  const services = await shared.outboxTestServices
  if (services === undefined || --services.users > 0) {
    return
  }
  shared.outboxTestServices = undefined
  await services.postgres.stop()
}

async function start(): Promise<Services> {
  const [postgres] = await Promise.all([
    startPostgres({ binDirectory: process.env.OUTBOX_POSTGRES_BIN }),
    buildHandlers(),
  ])
  return { postgres, users: 0 }
}

/**
 * The e2e and infra tests run the bundles that are shipped. `npm run rig -- mutants` skips the build for tests that do not.
 */
export async function buildHandlers(): Promise<void> {
  if (process.env.OUTBOX_TEST_WITHOUT_BUILD !== undefined) {
    return
  }
  const script = fileURLToPath(new URL('../../../scripts/build.mjs', import.meta.url))
  if (existsSync(script)) {
    await promisify(execFile)(process.execPath, [script])
  }
}
