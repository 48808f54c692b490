import { fork, type ChildProcess } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../scripts/support/cleanup.js'
import { listen } from '../../scripts/support/ports.js'
import { buildLambdaEnvironment } from '../../src/local/lambda/environment.js'
import type { LocalStack } from '../../src/local/stack.js'
import { root } from '../../scripts/build.mjs'
import { buildRelease } from '../../test/rigs/releases/build-release.js'
import { DESTINATION, CALL_MS, REQUEST_MS } from '../../test/support/load/workload.js'
import { install, openOutboxes, RELEASE, type Outboxes, type Schema } from './outboxes.js'
import { startRigStack } from '../../test/support/load/stack.js'

export const NEVER = 86_400

export interface Usage {
  readonly delivered: number
  readonly pid: number
  readonly cpuUs: number
  readonly peakRssMb: number
}

export interface Handlers extends Outboxes {
  /** Starts a process with a schema's built relay. Returns a function that invokes the relay to drain the queue. */
  readonly startRelay: (schema: Schema, environment?: Readonly<Record<string, string>>) => Promise<() => Promise<Usage>>
  /** Counts the calls that the Data API and SQS have received. */
  readonly countCalls: () => Promise<number>
}

/** Starts the local Data API and an SQS endpoint, which the built handlers reach with the real AWS SDK. */
export async function startHandlers(tools: RunTools): Promise<Handlers> {
  const { stack, query } = await startRigStack(tools, { relays: 0, periods: { monitor: NEVER, cleanup: NEVER } })
  const { databaseUrl } = stack.description

  await query('DROP SCHEMA outbox CASCADE')
  for (const schema of ['outbox', 'released'] as const) {
    await install('postgres', databaseUrl, schema)
  }

  stack.faults.set({ rules: [{ service: 'rds-data', fault: { kind: 'latency', ms: CALL_MS } }] })
  let requests = 0
  const sqs = await startSqs(tools, () => (requests += 1))

  return {
    ...(await openOutboxes('postgres', databaseUrl, tools)),
    countCalls: async () => requests + ((await stack.state()).calls['rds-data.ExecuteStatement'] ?? 0),
    async startRelay(schema, environment) {
      const folder = schema === 'outbox' ? root : await buildRelease(RELEASE.commit)
      const relay = await forkRelay(tools, folder, stack, {
        AWS_ENDPOINT_URL_SQS: sqs,
        OUTBOX_SCHEMA: schema,
        OUTBOX_DESTINATIONS: JSON.stringify({ [DESTINATION]: { type: 'sqs', queueUrl: `${sqs}/000000000000/bench` } }),
        ...environment,
      })
      return relay.invoke
    },
  }
}

/** Loads the relay that's built in `folder` into a new process. Each call to `invoke` drains the queue. */
export async function forkRelay(
  tools: RunTools,
  folder: string,
  stack: LocalStack,
  environment: Readonly<Record<string, string>>,
): Promise<{ readonly child: ChildProcess; readonly invoke: () => Promise<Usage> }> {
  const { endpoint, resourceArn, secretArn, database } = stack.description
  const child = fork(new URL('handler-process.mjs', import.meta.url), [`${folder}/dist/lambdas/relay/index.mjs`], {
    // Match the heap size of a 256 MB function. Otherwise, V8 would size the heap for this machine.
    execArgv: ['--max-semi-space-size=12', '--max-old-space-size=230'],
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    env: {
      ...buildLambdaEnvironment('relay', endpoint),
      OUTBOX_CLUSTER_ARN: resourceArn,
      OUTBOX_SECRET_ARN: secretArn,
      OUTBOX_DATABASE: database,
      OUTBOX_INSTALLATION: 'bench',
      OUTBOX_PROFILE: 'drain',
      ...environment,
    },
  })

  const exited = new AbortController()
  child.once('exit', () => exited.abort())
  tools.atEnd(() => Promise.resolve(child.kill()))
  await once(child, 'message', { signal: exited.signal })

  const invoke = async (): Promise<Usage> => {
    child.send('invoke')
    return (await once(child, 'message', { signal: exited.signal }))[0] as Usage
  }
  return { child, invoke }
}

/** Accepts every message and stores none, so that it takes little CPU from the relay. */
async function startSqs(tools: RunTools, onRequest: () => void): Promise<string> {
  const server = createServer((request, response) => {
    onRequest()
    void Promise.all([json(request), pause(REQUEST_MS)]).then(([body]) => {
      const { Entries = [] } = body as { readonly Entries?: readonly { readonly Id: string }[] }
      response.setHeader('content-type', 'application/x-amz-json-1.0')
      response.end(
        JSON.stringify({ Successful: Entries.map(({ Id }) => ({ Id, MessageId: randomUUID() })), Failed: [] }),
      )
    })
  })
  server.keepAliveTimeout = 0
  return listen(server, tools)
}
