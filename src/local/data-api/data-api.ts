import { parseLogin } from '../../secrets/login.js'
import type { LocalService, ServiceRequest, ServiceResponse } from '../shared/service.js'
import type { Backend, BoundStatement, Connection, DatabaseServer, StatementResult } from './shared/backend.js'
import type { DatabaseLogin } from '../server/contract.js'
import { buildSuccessResponse, buildFaultResponse, DataApiFault } from './shared/fault.js'
import { DATA_API_LIMITS, type DataApiLimits } from './shared/limits.js'
import { createMysqlBackend } from './mysql/backend.js'
import { parseBody } from './shared/parameters.js'
import { createPostgresBackend } from './postgres/backend.js'
import { isPath, parseRequest, type BatchRequest, type ExecuteRequest, type Path, type Request } from './request.js'
import { checkResult, encodeRecords, formatRecords } from './shared/result.js'
import { toRunningCall, startStatement, type RunningCall, type StatementTimeout } from './statement.js'
import { createTransactions, type OpenTransaction } from './transactions.js'

export interface DataApiOptions {
  readonly server: DatabaseServer
  /** The only cluster ARN that the emulator accepts. */
  readonly resourceArn: string
  /** Returns a secret's current value, or undefined if there is no such secret. It is called for every request. */
  readonly readSecret: (secretArn: string) => Promise<string | undefined>
  /** Overrides for the AWS limits. */
  readonly limits?: Partial<DataApiLimits> | undefined
}

export interface DataApi extends LocalService {
  openTransactions(): readonly OpenTransaction[]
}

/**
 * Emulates the RDS Data API on top of a database server, matching the AWS responses recorded in
 * `scripts/data-api/facts.json`. Requests must be signed, but the signature isn't verified.
 *
 * @example
 * const dataApi = createDataApi({ server, resourceArn, readSecret: (arn) => Promise.resolve(secrets[arn]) })
 */
export function createDataApi(options: DataApiOptions): DataApi {
  const limits = { ...DATA_API_LIMITS, ...options.limits }
  const transactions = createTransactions(limits.transactionIdleMs, options.server.engine)
  const backend: Backend = (options.server.engine === 'mysql' ? createMysqlBackend : createPostgresBackend)(
    options.server,
  )

  const resolveLogin = async ({ resourceArn, secretArn }: Request<'/BeginTransaction'>): Promise<DatabaseLogin> => {
    if (!resourceArn.startsWith('arn:')) {
      throw new DataApiFault('ValidationException', `Invalid cluster arn: ${resourceArn}`)
    }
    if (!secretArn.startsWith('arn:')) {
      throw new DataApiFault('ValidationException', `Invalid secret arn: ${secretArn}`)
    }
    if (resourceArn !== options.resourceArn) {
      throw new DataApiFault(
        'HttpEndpointNotEnabledException',
        `HttpEndpoint is not enabled for resource ${resourceArn}.`,
      )
    }

    const text = await options.readSecret(secretArn).catch((error: unknown) => {
      throw new DataApiFault(
        'SecretsErrorException',
        `The secret ${secretArn} can't be read: ${(error as Error).message}`,
      )
    })
    if (text === undefined) {
      throw new DataApiFault('SecretsErrorException', `The secret ${secretArn} wasn't found.`)
    }

    const login = parseLogin(text)
    if (login !== undefined) {
      return { user: login.username, password: login.password }
    }
    throw new DataApiFault('InvalidSecretException', "The secret retrieved isn't valid JSON.")
  }

  const createTimeout = (login: DatabaseLogin, database: string, then: StatementTimeout['then']): StatementTimeout => ({
    ms: limits.statementTimeoutMs,
    then,
    cancel: (id) => backend.cancel(login, database, id),
  })

  /**
   * Runs a call in its transaction, if any, or on a separate connection. The database name defaults to the user name.
   */
  const call = async <T>(
    request: ExecuteRequest | BatchRequest,
    start: (connection: Connection, login: DatabaseLogin, database: string) => RunningCall<T>,
  ): Promise<T> => {
    const login = await resolveLogin(request)
    const { transactionId = '', secretArn } = request
    if (transactionId !== '') {
      return transactions.run({ transactionId, secretArn, database: request.database }, (connection, database) =>
        start(connection, login, database),
      )
    }

    const database = request.database ?? login.user
    const connection = await backend.open(login, database)
    const { answer, done } =
      'parameterSets' in request
        ? runInTransaction(connection, () => start(connection, login, database))
        : start(connection, login, database)

    void done.then(() => connection.release())
    return answer
  }

  const execute = async (request: ExecuteRequest): Promise<string> => {
    checkSql(request.sql, limits)
    const bound = backend.bind(request.sql, request.parameters)
    const then = request.continueAfterTimeout ? 'continue' : 'cancel'
    return call(request, (connection, login, database) =>
      startStatement(connection, bound, createTimeout(login, database, then), (result) =>
        encodeResult(connection, request, result, limits),
      ),
    )
  }

  const batchExecute = async (request: BatchRequest): Promise<string> => {
    checkSql(request.sql, limits)
    if (backend.endsWithSemicolon(request.sql)) {
      throw new DataApiFault('ValidationException', 'The SQL statement of a batch must not end with a semicolon.')
    }

    const parameterSets = request.parameterSets.length === 0 ? [[]] : request.parameterSets
    const sets = parameterSets.map((parameters) => backend.bind(request.sql, parameters))
    return call(request, (connection, login, database) =>
      startBatch(sets, limits.statementTimeoutMs, (bound, ms) =>
        startStatement(connection, bound, { ...createTimeout(login, database, 'cancel'), ms }, encodeGeneratedFields),
      ),
    )
  }

  const begin = async (request: Request<'/BeginTransaction'>): Promise<string> => {
    const login = await resolveLogin(request)
    const database = request.database ?? login.user
    const connection = await backend.open(login, database)
    return JSON.stringify({ transactionId: await transactions.begin(connection, request.secretArn, database) })
  }

  const finish = async (request: Request<'/CommitTransaction'>, command: 'COMMIT' | 'ROLLBACK'): Promise<string> => {
    await resolveLogin(request)
    await transactions.finish({ ...request, database: undefined }, command)
    return JSON.stringify({ transactionStatus: command === 'COMMIT' ? 'Transaction Committed' : 'Rollback complete' })
  }

  const operations: { readonly [P in Path]: (body: unknown) => Promise<string> } = {
    '/Execute': (body) => execute(parseRequest('/Execute', body)),
    '/BatchExecute': (body) => batchExecute(parseRequest('/BatchExecute', body)),
    '/BeginTransaction': (body) => begin(parseRequest('/BeginTransaction', body)),
    '/CommitTransaction': (body) => finish(parseRequest('/CommitTransaction', body), 'COMMIT'),
    '/RollbackTransaction': (body) => finish(parseRequest('/RollbackTransaction', body), 'ROLLBACK'),
  }

  return {
    handle: async (request) => {
      try {
        const path = checkRequest(request, limits)
        return buildSuccessResponse(await operations[path](parseBody(request.body)))
      } catch (error) {
        return toErrorResponse(error)
      }
    },
    openTransactions: () => transactions.list(),
    stop: () => backend.close(),
  }
}

function checkRequest({ method, path, headers, body }: ServiceRequest, limits: DataApiLimits): Path {
  const [name = ''] = path.split('?')
  if (name === '/ExecuteSql') {
    throw new DataApiFault(
      'ValidationException',
      "The ExecuteSql operation isn't supported. Use ExecuteStatement or BatchExecuteStatement.",
    )
  }
  if (method !== 'POST' || !isPath(name)) {
    throw new DataApiFault('UnknownOperationException', `${method} ${name}`)
  }

  // Requiring `Authorization` also blocks web pages because browsers only send it cross-origin after a successful CORS
  // preflight.
  if (headers['authorization'] === undefined) {
    throw new DataApiFault('MissingAuthenticationTokenException', 'Missing Authentication Token')
  }

  const headerBytes = Object.entries(headers).reduce(
    (sum, [header, value]) => sum + header.length + value.length + 4,
    0,
  )
  if (headerBytes + body.length > limits.maxRequestBytes) {
    throw new DataApiFault(
      'RequestEntityTooLargeException',
      `The request is larger than ${limits.maxRequestBytes} bytes.`,
    )
  }

  return name
}

function checkSql(sql: string, { maxSqlCharacters }: DataApiLimits): void {
  if (sql === '') {
    throw new DataApiFault('ValidationException', 'SQL is empty')
  }
  if (sql.length <= maxSqlCharacters) {
    return
  }
  throw new DataApiFault(
    'ValidationException',
    `Number of characters in SQLStatement is longer than ${maxSqlCharacters}`,
  )
}

const encodeGeneratedFields = ({ generatedId }: StatementResult): string =>
  `"generatedFields":[${generatedId === undefined ? '' : `{"longValue":${generatedId}}`}]`

async function encodeResult(
  connection: Connection,
  request: ExecuteRequest,
  result: StatementResult,
  limits: DataApiLimits,
): Promise<string> {
  const { columns, rows, updatedRows } = result
  if (columns.length === 0) {
    return `{${encodeGeneratedFields(result)},"numberOfRecordsUpdated":${updatedRows}}`
  }

  checkResult(columns, rows, limits)
  // AWS reports 0 updated records for any statement that returns rows, even an INSERT with RETURNING.
  const members = ['"numberOfRecordsUpdated":0']
  if (request.formatRecordsAs === 'JSON') {
    members.push(`"formattedRecords":${JSON.stringify(formatRecords(columns, rows, request.resultSetOptions))}`)
  } else {
    members.push(`"records":${encodeRecords(columns, rows, request.resultSetOptions)}`)
    if (request.includeResultMetadata) {
      members.push(`"columnMetadata":${JSON.stringify(await connection.metadata(result))}`)
    }
  }

  return `{${members.join(',')}}`
}

/** Runs the parameter sets sequentially. The Data API doesn't report update counts for batches. */
function startBatch(
  sets: readonly BoundStatement[],
  ms: number,
  start: (bound: BoundStatement, ms: number) => RunningCall<string>,
): RunningCall<string> {
  const endsAtMs = performance.now() + ms
  const runAll = async () => {
    const results: string[] = []
    for (const bound of sets) {
      results.push(`{${await start(bound, endsAtMs - performance.now()).answer}}`)
    }
    return `{"updateResults":[${results.join(',')}]}`
  }
  return toRunningCall(runAll())
}

/** Wraps a batch that has no transaction ID in a new transaction. */
function runInTransaction<T>(connection: Connection, start: () => RunningCall<T>): RunningCall<T> {
  const runAll = async () => {
    await connection.control('BEGIN')
    const [outcome] = await Promise.allSettled([start().answer])
    await connection.control(outcome.status === 'fulfilled' ? 'COMMIT' : 'ROLLBACK')

    if (outcome.status === 'rejected') {
      throw outcome.reason
    }
    return outcome.value
  }
  return toRunningCall(runAll())
}

function toErrorResponse(error: unknown): ServiceResponse {
  if (error instanceof DataApiFault) {
    return buildFaultResponse(error)
  }
  // Any other error is a bug or a broken installation. Emit a warning because the 500 response has no message.
  process.emitWarning(error instanceof Error ? error : String(error))
  return buildFaultResponse(new DataApiFault('InternalServerErrorException', ''))
}
