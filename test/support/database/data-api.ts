import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll } from 'vitest'
import { listenLocally, closeServer } from '../../../scripts/support/ports.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase, type DataApiDatabase } from '../../../src/db/data-api/database.js'
import { createDataApi, type DataApi, type DataApiOptions } from '../../../src/local/data-api/data-api.js'
import type { ServiceResponse } from '../../../src/local/shared/service.js'
import { freshDatabase, type FreshDatabase } from './postgres.js'

export type DataApiOperation =
  | 'Execute'
  | 'BatchExecute'
  | 'BeginTransaction'
  | 'CommitTransaction'
  | 'RollbackTransaction'

export type InjectedFault =
  /** Rejects the call without running it. */
  | { readonly kind: 'error'; readonly name: string; readonly status?: number; readonly message?: string }
  /** Runs the call, then responds with an error. */
  | { readonly kind: 'error-after'; readonly name: string; readonly status?: number; readonly message?: string }
  /** Runs the call, then `meanwhile`, and drops the connection without responding. */
  | { readonly kind: 'drop-reply'; readonly meanwhile?: () => Promise<unknown> }
  /** Runs `meanwhile`, then drops the connection without running the call. */
  | { readonly kind: 'reset'; readonly meanwhile?: () => Promise<unknown> }
  /** Drops the connection immediately, but runs the call after `until` resolves. */
  | {
      readonly kind: 'late'
      readonly until: Promise<unknown>
      readonly arrived: (apiResponse: ServiceResponse) => void
    }
  /** Runs the call twice, like a silent SDK retry, and returns the second response. */
  | { readonly kind: 'twice' }
  /** Delays the call before running it. */
  | { readonly kind: 'latency'; readonly ms: number }
  /** Delays the call until `meanwhile` has finished. */
  | { readonly kind: 'held'; readonly meanwhile: () => unknown }

export interface FaultRule {
  readonly operation?: DataApiOperation
  /** Text or a pattern to find in the request's SQL. */
  readonly match?: string | RegExp
  /** Default 1. */
  readonly times?: number
  readonly fault: InjectedFault
}

export interface RecordedRequest {
  readonly operation: DataApiOperation
  readonly sql: string | undefined
  /** The body as the client sent it. */
  readonly body: Readonly<Record<string, unknown>>
}

export interface TestDataApi extends ServedDataApi {
  /** The superuser's connection string for the same database. */
  readonly pgUrl: string
  /** Direct SQL access to the same database. */
  readonly db: FreshDatabase
}

export interface ServedDataApi {
  /** `http://127.0.0.1:<port>` */
  readonly endpoint: string
  readonly resourceArn: string
  /** Logs in as the superuser. */
  readonly secretArn: string
  readonly database: string
  readonly dataApi: DataApi
  /** Options for `new RDSDataClient(...)`, with dummy credentials. */
  readonly clientConfig: {
    readonly endpoint: string
    readonly region: string
    readonly credentials: { readonly accessKeyId: string; readonly secretAccessKey: string }
  }
  /** All requests, oldest first, including those with injected faults. Clear it with `requests.length = 0`. */
  readonly requests: RecordedRequest[]
  /**
   * Returns the ARN of a secret for a database user created by the test. Specify `text` to override the secret's
   * value.
   */
  secretFor(user: string, text?: string): string
  /** Returns the product's Data API client for the specified user, which defaults to the superuser. */
  databaseAs(user?: string): DataApiDatabase
  /** Adds a fault rule. Each request consumes one use of the first matching rule. */
  inject(rule: FaultRule): void
  clearFaults(): void
  /** Called automatically after the file's last test. */
  stop(): Promise<void>
}

/**
 * Starts a Data API server with a new database for one test file. Call this at the top level or in `beforeAll`. Specify
 * `postgresUrl` to use a dedicated server instead of the shared server, for example to kill it.
 */
export async function startTestDataApi({
  postgresUrl,
  ...options
}: Pick<DataApiOptions, 'limits'> & { readonly postgresUrl?: string } = {}): Promise<TestDataApi> {
  const db = await freshDatabase('data_api', postgresUrl)
  const { hostname, port } = new URL(db.url())
  const server = { host: hostname, port: Number(port) }
  const served = await serveDataApi({
    ...options,
    server,
    superuser: 'postgres',
    database: db.name,
    onStop: () => db.drop(),
  })
  return { ...served, pgUrl: db.url(), db }
}

/** Starts a Data API server for an existing database on either engine. */
export async function serveDataApi({
  superuser,
  database,
  onStop,
  ...options
}: Pick<DataApiOptions, 'server' | 'limits'> & {
  readonly superuser: string
  readonly database: string
  readonly onStop: () => Promise<void>
}): Promise<ServedDataApi> {
  const resourceArn = 'arn:aws:rds:us-east-1:000000000000:cluster:test'
  const secretArn = 'arn:aws:secretsmanager:us-east-1:000000000000:secret:superuser-AbCdEf'
  // The shared test server doesn't check passwords.
  const buildSecret = (username: string) => JSON.stringify({ username, password: 'any' })
  const secrets: Record<string, string> = { [secretArn]: buildSecret(superuser) }
  const dataApi = createDataApi({
    resourceArn,
    readSecret: (arn) => Promise.resolve(Object.hasOwn(secrets, arn) ? secrets[arn] : undefined),
    ...options,
  })

  const requests: RecordedRequest[] = []
  const faults: { readonly rule: FaultRule; left: number }[] = []

  const takeFault = ({ operation, sql = '' }: RecordedRequest): InjectedFault | undefined => {
    const matchingFault = faults.find(
      ({ rule, left }) =>
        left > 0 &&
        (rule.operation === undefined || rule.operation === operation) &&
        (rule.match === undefined ||
          (typeof rule.match === 'string' ? sql.includes(rule.match) : rule.match.test(sql))),
    )
    if (matchingFault !== undefined) {
      matchingFault.left--
    }
    return matchingFault?.rule.fault
  }

  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = Buffer.concat(await request.toArray())
    const path = request.url ?? ''
    const recorded = record(path, body)
    requests.push(recorded)

    const fault = takeFault(recorded)
    const sendError = ({
      name,
      status = 400,
      message = name,
    }: Extract<InjectedFault, { readonly name: string }>): void => {
      response.writeHead(status, { 'content-type': 'application/json', 'x-amzn-errortype': name })
      response.end(JSON.stringify({ message }))
    }

    const headers = Object.fromEntries(Object.entries(request.headers).map(([name, value]) => [name, String(value)]))
    const handle = () => dataApi.handle({ method: request.method ?? '', path, headers, body })

    if (fault?.kind === 'error') {
      sendError(fault)
      return
    }
    if (fault?.kind === 'reset') {
      await fault.meanwhile?.()
      return void request.socket.destroy()
    }
    if (fault?.kind === 'late') {
      request.socket.destroy()
      await fault.until
      fault.arrived(await handle())
      return
    }

    if (fault?.kind === 'latency') {
      await delay(fault.ms)
    }
    if (fault?.kind === 'held') {
      await fault.meanwhile()
    }
    if (fault?.kind === 'twice') {
      await handle()
    }

    const apiResponse = await handle()
    if (fault?.kind === 'error-after') {
      sendError(fault)
      return
    }
    if (fault?.kind === 'drop-reply') {
      await fault.meanwhile?.()
      return void request.socket.destroy()
    }

    response.writeHead(apiResponse.status, apiResponse.headers)
    response.end(apiResponse.body)
  }

  const server = createServer((request, response) => {
    serve(request, response).catch(() => request.socket.destroy())
  })
  // Closing an idle connection just as a client reuses it would be a fault that no test injected.
  server.keepAliveTimeout = 0
  const serverPort = await listenLocally(server)
  const endpoint = `http://127.0.0.1:${serverPort}`

  let stopped: Promise<void> | undefined
  const stop = async () => {
    await closeServer(server)
    await dataApi.stop()
    await onStop()
  }

  const api: ServedDataApi = {
    endpoint,
    resourceArn,
    secretArn,
    database,
    dataApi,
    clientConfig: { endpoint, region: 'us-east-1', credentials: { accessKeyId: 'test', secretAccessKey: 'test' } },
    requests,
    secretFor: (user, text = buildSecret(user)) => {
      const arn = `arn:aws:secretsmanager:us-east-1:000000000000:secret:${user}-AbCdEf`
      secrets[arn] = text
      return arn
    },
    databaseAs: (user) =>
      createDataApiDatabase({
        client: createRdsDataClient(api.clientConfig),
        resourceArn,
        secretArn: user === undefined ? secretArn : api.secretFor(user),
        database,
      }),
    inject: (rule) => {
      faults.push({ rule, left: rule.times ?? 1 })
    },
    clearFaults: () => {
      faults.length = 0
    },
    stop: () => (stopped ??= stop()),
  }
  afterAll(() => api.stop())
  return api
}

function record(path: string, bytes: Buffer): RecordedRequest {
  const operation = path.slice(1).split('?')[0] as DataApiOperation
  try {
    const body = JSON.parse(bytes.toString('utf8')) as Record<string, unknown>
    return { operation, sql: typeof body['sql'] === 'string' ? body['sql'] : undefined, body }
  } catch {
    return { operation, sql: undefined, body: {} }
  }
}

const timedOut = { name: 'StatementTimeoutException', message: 'Request timed out. dbConnectionId: 1' }
const unavailable = { name: 'DatabaseUnavailableException', status: 504, message: '' }
const broken = {
  name: 'DatabaseErrorException',
  message: 'ERROR: terminating connection due to administrator command; Error code: 0; SQLState: 57P01',
}

/** The ways a Data API call can fail, before or after it takes effect. */
export const callFailures: readonly (readonly [what: string, fault: InjectedFault])[] = [
  ['succeeds but its response is lost', { kind: 'drop-reply' }],
  ['never arrives', { kind: 'reset' }],
  ['succeeds but returns HTTP 504', { kind: 'error-after', ...unavailable }],
  ['fails with HTTP 504', { kind: 'error', ...unavailable }],
  ['succeeds but returns HTTP 500', { kind: 'error-after', name: 'InternalServerErrorException', status: 500 }],
  ['commits but reports a statement timeout', { kind: 'error-after', ...timedOut }],
  ['is canceled by the statement timeout', { kind: 'error', ...timedOut }],
  ['is committed before a failover breaks its connection', { kind: 'error-after', ...broken }],
  ['is interrupted by a failover', { kind: 'error', ...broken }],
  ['is silently sent twice by the SDK', { kind: 'twice' }],
]
