import { createRequire } from 'node:module'
import path from 'node:path'
import pg from 'pg'
import { buildRelease } from '../rigs/releases/build-release.js'
import type { LocalStack } from '../../src/local/index.js'

/** The folder with the sources and the build of 6b76a10. */
export const firstRelease = await buildRelease('6b76a10')

/** Loads a built module of 6b76a10 with Node's own loader. */
export function loadReleased(file: string): unknown {
  return createRequire(import.meta.url)(path.join(firstRelease, 'dist/esm', file))
}

/** Returns the variables that `outbox local` of 6b76a10 printed. */
export function buildLegacyEnvironment({ description }: LocalStack): Record<string, string> {
  return {
    AWS_ENDPOINT_URL: description.endpoint,
    AWS_REGION: description.region,
    AWS_ACCESS_KEY_ID: 'local',
    AWS_SECRET_ACCESS_KEY: 'local',
    AWS_EC2_METADATA_DISABLED: 'true',
    OUTBOX_CLUSTER_ARN: description.resourceArn,
    OUTBOX_SECRET_ARN: description.secretArn,
    OUTBOX_DATABASE: description.database,
  }
}

export async function runSql(stack: LocalStack, sql: string): Promise<Record<string, unknown>[]> {
  const client = new pg.Client(stack.description.databaseUrl)
  await client.connect()
  try {
    return (await client.query<Record<string, unknown>>(sql)).rows
  } finally {
    await client.end()
  }
}
