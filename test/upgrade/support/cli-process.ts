import { execFile } from 'node:child_process'
import { createServer } from 'node:http'
import { promisify } from 'node:util'
import { closeServer, listenLocally } from '../../../scripts/support/ports.js'

export const CURRENT_CLI = 'dist/esm/bin/outbox.js'

/** The CLI asks STS for the actor that it records in the audit log. */
const CALLER_IDENTITY = `<GetCallerIdentityResponse><GetCallerIdentityResult>
  <Arn>arn:aws:iam::000000000000:user/test</Arn>
</GetCallerIdentityResult></GetCallerIdentityResponse>`

export interface DataApiOutbox {
  readonly endpoint: string
  readonly resourceArn: string
  readonly secretArn: string
  readonly database: string
  readonly schema: string
}

/** Runs a release's CLI and returns its output. Uses the Data API, which every release supports. */
export async function runCliProcess(cli: string, outbox: DataApiOutbox, args: readonly string[]): Promise<string> {
  const sts = createServer((_, response) => response.end(CALLER_IDENTITY))
  const env = {
    ...process.env,
    AWS_ENDPOINT_URL: outbox.endpoint,
    AWS_ENDPOINT_URL_STS: `http://127.0.0.1:${await listenLocally(sts)}`,
    AWS_ACCESS_KEY_ID: 'local',
    AWS_SECRET_ACCESS_KEY: 'local',
    OUTBOX_CLUSTER_ARN: outbox.resourceArn,
    OUTBOX_SECRET_ARN: outbox.secretArn,
    OUTBOX_DATABASE: outbox.database,
    OUTBOX_SCHEMA: outbox.schema,
  }

  try {
    const { stdout } = await promisify(execFile)(process.execPath, [cli, ...args], { env })
    return stdout
  } finally {
    await closeServer(sts)
  }
}
