import { createDataApiDatabase, type DataApiDatabase } from 'aurora-outbox-relay/data-api'

export function requireEnv(name: string): string {
  const value = process.env[name]
  if (!value) throw new Error(`the environment variable ${name} is not set`)
  return value
}

/** Logs in as the user whose secret the variable names. Each call gives up after `timeoutMs`, including its retries. */
export function connect(secretVariable: string, timeoutMs = 8_000): DataApiDatabase {
  return createDataApiDatabase({
    resourceArn: requireEnv('OUTBOX_CLUSTER_ARN'),
    database: requireEnv('OUTBOX_DATABASE'),
    secretArn: requireEnv(secretVariable),
    defaultDeadlineMs: timeoutMs,
  })
}
