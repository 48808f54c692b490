import { describe, expect, test } from 'vitest'
import { SqlError } from '../../../src/core/model/errors.js'
import { classifyFailure } from '../../../src/db/data-api/classify.js'
import { facts } from '../../../scripts/data-api/facts.js'

const target = { resourceArn: 'arn:cluster', secretArn: 'arn:secret', database: 'orders' }

const createError = (name: string, message = '', status: number | null = 400, properties: object = {}): Error =>
  Object.assign(
    new Error(message),
    { name, ...(status === null ? {} : { $metadata: { httpStatusCode: status } }) },
    properties,
  )

const classify = (error: unknown): string => {
  const failure = classifyFailure(error, target)
  return `${failure.error.kind}, ${failure.strategy}`
}

describe('classifying a Data API error by its name', () => {
  test.each([
    ['DatabaseResumingException', 400, 'not-executed, resuming'],
    ['DatabaseUnavailableException', 504, 'ambiguous, backoff'],
    ['InternalServerErrorException', 500, 'ambiguous, backoff'],
    ['ServiceUnavailableError', 503, 'ambiguous, backoff'],
    ['ThrottlingException', 400, 'not-executed, backoff'],
    ['ThrottlingException', 429, 'not-executed, backoff'],
    ['StatementTimeoutException', 400, 'ambiguous, backoff'],
    ['ValidationException', 400, 'permanent, never'],
    ['TransactionNotFoundException', 404, 'transaction-lost, never'],
    ['InvalidResourceStateException', 400, 'not-executed, briefly'],
    ['SecretsErrorException', 400, 'not-executed, briefly'],
    ['InvalidSecretException', 400, 'permanent, briefly'],
    ['AccessDeniedException', 403, 'permanent, never'],
    ['ForbiddenException', 403, 'permanent, never'],
    ['HttpEndpointNotEnabledException', 400, 'permanent, never'],
    ['DatabaseNotFoundException', 404, 'permanent, never'],
    ['NotFoundException', 404, 'permanent, never'],
    ['UnsupportedResultException', 400, 'permanent, never'],
    ['DatabaseErrorException', 400, 'permanent, never'],
    ['SomethingNewException', 400, 'permanent, never'],
    ['SomethingNewException', 418, 'permanent, never'],
    ['SomethingNewException', 408, 'ambiguous, backoff'],
    ['SomethingNewException', 500, 'ambiguous, backoff'],
    ['SomethingNewException', 429, 'not-executed, backoff'],
    ['SyntaxError', 502, 'ambiguous, backoff'],
    ['SyntaxError', 200, 'ambiguous, backoff'],
  ])('%s (HTTP %i) gets the failure kind and retry mode "%s"', (name, status, expected) => {
    expect(classify(createError(name, '', status))).toBe(expected)
  })
})

// The SDK does not export these lists. Reading them shows when an update adds a name.
const sdkLists = '../../../node_modules/@smithy/core/dist-es/submodules/retry/service-error-classification/constants.js'
const { CLOCK_SKEW_ERROR_CODES, THROTTLING_ERROR_CODES, TRANSIENT_ERROR_CODES } = (await import(sdkLists)) as Record<
  `${'CLOCK_SKEW' | 'THROTTLING' | 'TRANSIENT'}_ERROR_CODES`,
  string[]
>

describe('a Data API error that the AWS SDK would retry', () => {
  test.each(THROTTLING_ERROR_CODES)('%s is classified as not executed and retried with backoff', (name) => {
    expect(classify(createError(name))).toBe('not-executed, backoff')
  })

  test.each(TRANSIENT_ERROR_CODES)('%s is classified as ambiguous (possibly executed)', (name) => {
    // The client raises a TimeoutError itself, so it has no status.
    expect(classify(createError(name, '', name === 'TimeoutError' ? null : 400))).toBe('ambiguous, backoff')
  })

  test.each(CLOCK_SKEW_ERROR_CODES)('%s is retried only if the SDK has corrected its clock', (name) => {
    expect(
      classify(createError(name, '', null, { $metadata: { httpStatusCode: 403, clockSkewCorrected: true } })),
    ).toBe('not-executed, briefly')
    expect(classify(createError(name, '', 403))).toBe('permanent, never')
  })

  test('a "Signature expired" error is retried briefly', () => {
    expect(classify(createError('InvalidSignatureException', 'Signature expired: 20260101T000000Z', 403))).toBe(
      'not-executed, briefly',
    )
  })
})

describe('classifying a Data API network or client error', () => {
  test.each([
    [
      'a refused connection counts as not executed',
      createError('Error', 'connect ECONNREFUSED', null, { code: 'ECONNREFUSED', syscall: 'connect' }),
      'not-executed, backoff',
    ],
    [
      'an unknown host counts as not executed',
      createError('Error', 'getaddrinfo ENOTFOUND', null, { code: 'ENOTFOUND' }),
      'not-executed, backoff',
    ],
    [
      'a timeout while connecting counts as not executed',
      createError('TimeoutError', 'connect ETIMEDOUT', null, { code: 'ETIMEDOUT', syscall: 'connect' }),
      'not-executed, backoff',
    ],
    [
      "the client's own connection timeout counts as not executed",
      createError(
        'TimeoutError',
        'the request socket did not establish a connection with the server within 3000 ms',
        null,
      ),
      'not-executed, backoff',
    ],
    [
      'a connection reset counts as possibly executed',
      createError('TimeoutError', 'socket hang up', null, { code: 'ECONNRESET' }),
      'ambiguous, backoff',
    ],
    [
      'a broken pipe counts as possibly executed',
      createError('TimeoutError', 'write EPIPE', null, { code: 'EPIPE' }),
      'ambiguous, backoff',
    ],
    [
      'a request timeout counts as possibly executed',
      createError('TimeoutError', 'exceeded requestTimeout', null, { code: 'ETIMEDOUT' }),
      'ambiguous, backoff',
    ],
    [
      'a call aborted at its deadline counts as possibly executed',
      createError('AbortError', 'Request aborted', null),
      'ambiguous, backoff',
    ],
    [
      'a TLS decryption failure counts as possibly executed',
      createError('Error', 'bad record mac', null, { code: 'ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC' }),
      'ambiguous, backoff',
    ],
    [
      'a failed fetch counts as possibly executed',
      createError('TypeError', 'fetch failed', null),
      'ambiguous, backoff',
    ],
    [
      'a port without TLS is a permanent failure',
      createError('Error', 'wrong version number', null, { code: 'ERR_SSL_WRONG_VERSION_NUMBER' }),
      'permanent, never',
    ],
    [
      'a truncated response counts as possibly executed',
      createError('Error', 'aborted', 200, { code: 'ECONNRESET' }),
      'ambiguous, backoff',
    ],
    [
      'an untrusted certificate is a permanent failure',
      createError('Error', 'self-signed certificate', null, { code: 'DEPTH_ZERO_SELF_SIGNED_CERT' }),
      'permanent, never',
    ],
    [
      'missing credentials are a permanent failure',
      createError('CredentialsProviderError', 'Could not load credentials', null),
      'permanent, never',
    ],
    ['a missing region is a permanent failure', createError('Error', 'Region is missing', null), 'permanent, never'],
    ['a thrown string is a permanent failure', 'text', 'permanent, never'],
  ])('%s', (_what, error, expected) => {
    expect(classify(error)).toBe(expected)
  })
})

describe('classifying a Data API error by its database error code', () => {
  test.each([
    ['40001', 'rolled-back, backoff'],
    ['40P01', 'rolled-back, backoff'],
    ['55P03', 'rolled-back, backoff'],
    ['57014', 'rolled-back, backoff'],
    ['53100', 'rolled-back, backoff'],
    ['53300', 'not-executed, backoff'],
    ['57P01', 'ambiguous, backoff'],
    ['57P02', 'ambiguous, backoff'],
    ['57P03', 'not-executed, backoff'],
    ['40003', 'ambiguous, backoff'],
    ['08006', 'ambiguous, backoff'],
    ['08001', 'not-executed, backoff'],
    ['25P02', 'transaction-lost, never'],
    ['25P03', 'transaction-lost, never'],
    ['28P01', 'permanent, briefly'],
    ['23505', 'permanent, never'],
    ['23514', 'permanent, never'],
    ['22P02', 'permanent, never'],
    ['42P01', 'permanent, never'],
    ['42501', 'permanent, never'],
    ['42601', 'permanent, never'],
  ])('SQLSTATE %s gets the failure kind and retry mode "%s"', (state, expected) => {
    const failure = classifyFailure(createError('DatabaseErrorException', `ERROR: said so; SQLState: ${state}`), target)

    expect(`${failure.error.kind}, ${failure.strategy}`).toBe(expected)
    expect(failure.error.sqlState).toBe(state)
  })

  test('MySQL timeouts and deadlocks count as rolled back and retryable', () => {
    expect(
      classify(createError('DatabaseErrorException', 'Lock wait timeout exceeded; Error code: 1205; SQLState: HY000')),
    ).toBe('rolled-back, backoff')
    expect(classify(createError('DatabaseErrorException', 'Deadlock found; Error code: 1213; SQLState: 40001'))).toBe(
      'rolled-back, backoff',
    )
    expect(classify(createError('BadRequestException', 'Database error code: 63952. Message: timeout'))).toBe(
      'rolled-back, backoff',
    )
    expect(classify(createError('DatabaseErrorException', 'Something; Error code: 1105; SQLState: HY000'))).toBe(
      'permanent, never',
    )
  })
})

describe('classifying a Data API error by its message', () => {
  test.each([
    ['DatabaseErrorException', 'Database returned more than the allowed response size limit', 'oversize, never'],
    ['BadRequestException', 'Database response exceeded size limit', 'oversize, never'],
    ['UnsupportedResultException', 'The size was too large', 'oversize, never'],
    ['DatabaseErrorException', 'Packet for query is too large', 'oversize, never'],
    ['UnsupportedResultException', 'The result contains the unsupported data type MONEY', 'permanent, never'],
    ['DatabaseErrorException', 'Transaction AbC is not found. Transaction may be expired.', 'transaction-lost, never'],
    ['BadRequestException', 'Transaction AbC is not found', 'transaction-lost, never'],
    ['DatabaseErrorException', 'Transaction is still running a query.', 'not-executed, backoff'],
    ['BadRequestException', 'Communications link failure', 'ambiguous, backoff'],
    ['ValidationException', "Multistatements aren't supported.", 'permanent, never'],
  ])('%s with the message "%s" gets the failure kind and retry mode "%s"', (name, message, expected) => {
    expect(classify(createError(name, message))).toBe(expected)
  })
})

test('errors in the Data API facts are permanent except for secret, size, transaction and transient errors', () => {
  const classified = facts.flatMap(({ id, steps, answer }) =>
    (steps?.map((step) => step.expect) ?? [answer]).flatMap((observation) =>
      observation?.error === undefined
        ? []
        : [
            [
              id,
              classify(
                createError(
                  observation.error,
                  observation.message ?? observation.messagePattern,
                  observation.status ?? 500,
                ),
              ),
            ],
          ],
    ),
  )

  expect(Object.fromEntries(classified.filter(([, verdict]) => verdict !== 'permanent, never'))).toEqual({
    'transaction-with-other-secret': 'transaction-lost, never',
    'unknown-secret': 'not-executed, briefly',
    'wrong-password': 'permanent, briefly',
    'infinite-timestamp': 'ambiguous, backoff',
    'result-too-large': 'oversize, never',
    'result-too-large-mysql': 'oversize, never',
    'commit-twice': 'transaction-lost, never',
    'statement-after-commit': 'transaction-lost, never',
    'commit-after-rollback': 'transaction-lost, never',
    'rollback-after-commit': 'transaction-lost, never',
    'ended-transaction-text': 'transaction-lost, never',
    'statement-after-error': 'transaction-lost, never',
    'mysql-rollback-after-large-result': 'ambiguous, backoff',
    'transaction-idle': 'transaction-lost, never',
    'transaction-busy': 'not-executed, backoff',
    timeout: 'rolled-back, backoff',
    'timeout-continued': 'ambiguous, backoff',
    'timeout-of-own-setting': 'rolled-back, backoff',
    resuming: 'not-executed, resuming',
    'throttled-while-resuming': 'not-executed, backoff',
  })
})

describe('Data API error messages', () => {
  const formatMessage = (error: unknown): string => classifyFailure(error, target).error.message

  test('the error for a missing table names the database to migrate', () => {
    expect(
      formatMessage(
        createError(
          'DatabaseErrorException',
          'ERROR: relation "outbox" does not exist\n  Position: 15; SQLState: 42P01',
        ),
      ),
    ).toBe(
      'DatabaseErrorException 42P01: relation "outbox" does not exist; if it belongs to the outbox or the inbox, migrate database "orders" first, and check the schema setting',
    )
  })

  test.each([
    ['DatabaseUnavailableException', '', 'the writer may be restarting or failing over'],
    ['HttpEndpointNotEnabledException', '', 'arn:cluster'],
    ['HttpEndpointNotEnabledException', '', 'aws rds enable-http-endpoint'],
    ['DatabaseErrorException', 'FATAL: password authentication failed; SQLState: 28P01', 'set the password again'],
    ['DatabaseNotFoundException', '', 'arn:cluster'],
    ['SecretsErrorException', '', 'arn:secret'],
    ['AccessDeniedException', '', 'secretsmanager:GetSecretValue on arn:secret'],
    [
      'DatabaseErrorException',
      'ERROR: permission denied for table outbox; SQLState: 42501',
      'grant it the outbox role',
    ],
    ['DatabaseErrorException', 'FATAL: database "x" does not exist; SQLState: 3D000', 'database name "orders"'],
    ['DatabaseErrorException', 'FATAL: password authentication failed; SQLState: 28P01', 'arn:secret'],
    [
      'DatabaseErrorException',
      'ERROR: column "id" is of type uuid but expression is of type text; SQLState: 42804',
      'CAST(:id AS uuid)',
    ],
  ])('%s with the message "%s" gets advice that mentions "%s"', (name, message, advice) => {
    expect(formatMessage(createError(name, message))).toContain(advice)
    expect(formatMessage(createError(name, message))).not.toMatch(/[\r\n]|undefined/)
  })

  test('a DNS error suggests checking that the region supports the Data API', () => {
    const dnsError = Object.assign(new Error('getaddrinfo ENOTFOUND rds-data.ap-south-2.amazonaws.com'), {
      code: 'ENOTFOUND',
    })
    const { error } = classifyFailure(dnsError, {
      ...target,
      resourceArn: 'arn:aws:rds:ap-south-2:111122223333:cluster:shop',
    })

    expect(error.message).toMatch(
      /; check the network, and that region ap-south-2 supports the RDS Data API\. .*--database-url/,
    )
  })

  test.each([
    [
      'a row quoted in the error detail',
      'ERROR: new row violates check constraint "c"\n  Detail: Failing row contains (1, s3cret).; SQLState: 23514',
    ],
    [
      'a key quoted in an inline error detail',
      'ERROR: duplicate key violates "u"; Detail: Key (k)=(s3cret) already exists.; SQLState: 23505',
    ],
    ['a quoted input value', 'ERROR: invalid input syntax for type uuid: "s3cret"; SQLState: 22P02'],
    [
      'a context line',
      'ERROR: invalid input syntax for type json\n  Where: JSON data, line 1: s3cret; SQLState: 22P02',
    ],
  ])('%s is omitted from the message and its cause', (_what, message) => {
    const { error } = classifyFailure(createError('DatabaseErrorException', message), target)

    expect(error.message).toMatch(/^DatabaseErrorException [0-9P]{5}: (new row|duplicate key|invalid input)/)
    expect(error.message).not.toContain('s3cret')
    expect(error.cause).toBeUndefined()
  })

  test.each([
    ['ERROR: invalid input syntax for type uuid: "SQLState: 40001"; SQLState: 22P02', '22P02', undefined],
    ['ERROR: invalid input syntax for type uuid: "Error code: 1213"; SQLState: 22P02', '22P02', undefined],
    [
      "Duplicate entry 'Error code: 1213; SQLState: 40001' for key 'k'; Error code: 1062; SQLState: 23000",
      '23000',
      1062,
    ],
    ['ERROR: the transaction is still running a query of yours; SQLState: P0001', 'P0001', undefined],
    ["Database error code: 1062. Message: Duplicate entry '1' for key 'k'", undefined, 1062],
  ])('only the real error code is used to classify "%s" as permanent', (message, sqlState, errorNumber) => {
    const { error } = classifyFailure(createError('DatabaseErrorException', message), target)

    expect(error).toMatchObject({ kind: 'permanent', sqlState, errorNumber })
  })

  test.each(['s3cret', "s3cret'' at line 1", 's3cret\ns3cret', 'Communications link failure', 'response size'])(
    "MySQL's syntax error omits the value %j and stays permanent",
    (value) => {
      const message = `Check the right syntax to use near ') AND a = '${value}'' at line 1; Error code: 1064; SQLState: 42000`

      const { error } = classifyFailure(createError('DatabaseErrorException', message), target)

      expect(error.message).toBe('DatabaseErrorException 42000: Check the right syntax to use')
      expect(error).toMatchObject({ kind: 'permanent', errorNumber: 1064 })
    },
  )

  test("a duplicate value that resembles a syntax error's quote doesn't hide the key's name", () => {
    const message = "Duplicate entry 'cafe near 'Central'' for key 'shops.name'; Error code: 1062; SQLState: 23000"

    expect(formatMessage(createError('DatabaseErrorException', message))).toBe(
      "DatabaseErrorException 23000: Duplicate entry for key 'shops.name'",
    )
  })

  test.each([
    ["No stock near 'Berlin'", '45000'],
    ['syntax error at or near "SELEKT"', '42601'],
  ])('the message %j is kept whole', (text, sqlState) => {
    expect(formatMessage(createError('DatabaseErrorException', `${text}; SQLState: ${sqlState}`))).toContain(text)
  })

  test('the error for an unparsable response omits the response body', () => {
    expect(formatMessage(createError('SyntaxError', `Unexpected token '<', "s3cret" is not valid JSON`, 502))).toBe(
      'UnreadableAnswer: HTTP 502 without a readable body',
    )
  })

  test('a network error keeps its cause', () => {
    const cause = createError('TimeoutError', 'socket hang up', null, { code: 'ECONNRESET' })
    const { error } = classifyFailure(cause, target)

    expect(error).toBeInstanceOf(SqlError)
    expect(error.cause).toBe(cause)
    expect(error.message).toBe('TimeoutError: socket hang up')
  })
})

test('a statement that MySQL cannot prepare fails without a retry and explains how to migrate', () => {
  const message =
    'This command is not supported in the prepared statement protocol yet; Error code: 1295; SQLState: HY000'
  const { error, strategy } = classifyFailure(createError('DatabaseErrorException', message), target)

  expect(strategy).toBe('never')
  expect(error.message).toMatch(/outbox migrate --print.+direct connection/)
})
