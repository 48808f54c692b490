// Sends a fact's steps to a Data API and checks the raw responses.
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { RDSData, type RDSDataClientConfig } from '@aws-sdk/client-rds-data'
import { getFailureMessage } from '../support/failure.js'
import type { ExpectedDataApiResponse, Fact, Step } from './facts.js'

export interface ReplayTarget {
  readonly clientConfig: RDSDataClientConfig
  readonly resourceArn: string
  readonly secretArn: string
  readonly database: string
  /** The tables are created in this schema, which must exist. */
  readonly schema: string
  /** The ARNs of `secretWithoutJson`, `secretWithWrongLogin` and `secretWithOtherUser`, which some facts need. */
  readonly secrets?: Readonly<Record<string, string>>
}

export interface Mismatch {
  readonly expected: string
  readonly seen: string
}

interface RawResponse {
  readonly status: number
  readonly errorHeader: string
  readonly body: { readonly message?: string; readonly transactionId?: string }
}

const METHODS = {
  Execute: 'executeStatement',
  BatchExecute: 'batchExecuteStatement',
  BeginTransaction: 'beginTransaction',
  CommitTransaction: 'commitTransaction',
  RollbackTransaction: 'rollbackTransaction',
} as const

const MAX_ATTEMPTS = 3
const RETRY_DELAY_MS = 1000

/** A failure that says nothing about a fact. No replayed fact expects throttling or an unavailable service. */
class TransientError extends Error {}

const isTransient = (response: RawResponse): boolean =>
  [429, 502, 503, 504].includes(response.status) || getErrorName(response) === 'ThrottlingException'

/** Returns whether the target has every secret that the fact's steps refer to. */
export function hasRequiredSecrets(fact: Fact, { secrets = {} }: ReplayTarget): boolean {
  const references = [...JSON.stringify(fact.steps).matchAll(/\{(secretWith\w+)\}/g)]
  return references.every(([, name = '']) => name in secrets)
}

/** Returns the first unexpected response, or undefined if all responses match. Starts over after a transient error. */
export async function replay(fact: Fact, target: ReplayTarget): Promise<Mismatch | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      // Each attempt needs its own table because the previous one may have left rows.
      return await replaySteps(fact, target, `${fact.id.replaceAll('-', '_')}_${attempt}`)
    } catch (error) {
      if (!(error instanceof TransientError)) {
        throw error
      }
      if (attempt === MAX_ATTEMPTS) {
        return { expected: `a usable response within ${MAX_ATTEMPTS} attempts`, seen: error.message }
      }
      await sleep(RETRY_DELAY_MS)
    }
  }
}

async function replaySteps(fact: Fact, target: ReplayTarget, table: string): Promise<Mismatch | undefined> {
  const [, , , region = '', account = ''] = target.resourceArn.split(':')
  const names: Record<string, string> = { ...target.secrets, region, account, t: table }
  names['padding'] = 'x'.repeat(70_000)
  try {
    for (const step of fact.steps ?? []) {
      const inSchema = JSON.stringify({ ...step, sql: step.sql?.replaceAll('{t}', `${target.schema}.{t}`) })
      const { expect, ...request } = JSON.parse(
        inSchema.replaceAll(/\{(\w+)\}/g, (all, name: string) => names[name] ?? all),
      ) as Step

      const actual = await send(target, request)
      if (actual.body.transactionId !== undefined) {
        names['tx'] = actual.body.transactionId
      }
      if (expect === undefined || matches(actual, expect)) {
        continue
      }

      return { expected: JSON.stringify(expect), seen: formatResponse(actual) }
    }
    return undefined
  } finally {
    if (names['tx'] !== undefined) {
      await send(target, { call: 'RollbackTransaction', transactionId: names['tx'] })
    }
  }
}

/** Signs the request using the SDK but reads the raw response, since the SDK's parser loses digits and nulls. */
async function send(target: ReplayTarget, { call = 'Execute', ...members }: Step): Promise<RawResponse> {
  const { clientConfig, resourceArn, secretArn, database } = target
  const requestHandler = { requestTimeout: 60_000, throwOnRequestTimeout: true }
  const client = new RDSData({ ...clientConfig, requestHandler, maxAttempts: 1 })

  let rawResponse: RawResponse | undefined
  client.middlewareStack.add(
    (next) => async (input) => {
      const result = await next(input)
      const response = result.response as { statusCode: number; headers: Record<string, string>; body: never }
      const body = await text(response.body)
      Object.assign(response, { body: Buffer.from(body) })
      rawResponse = {
        status: response.statusCode,
        errorHeader: response.headers['x-amzn-errortype'] ?? '',
        body: JSON.parse(body.replaceAll(/("longValue":\s*)(\d{16,})/g, '$1"$2"') || '{}') as RawResponse['body'],
      }
      return result
    },
    { step: 'deserialize', priority: 'low' },
  )

  const failure = await (client[METHODS[call]] as (input: object) => Promise<unknown>)
    .call(client, { resourceArn, secretArn, database, ...members })
    .catch((error: unknown) => error)
  client.destroy()

  if (rawResponse === undefined) {
    throw new TransientError(getFailureMessage(failure).replaceAll('\n', ' '))
  }
  if (isTransient(rawResponse)) {
    throw new TransientError(formatResponse(rawResponse))
  }
  return rawResponse
}

const getErrorName = ({ errorHeader }: RawResponse): string => errorHeader.split(':')[0] ?? ''

const formatResponse = (response: RawResponse): string =>
  `${response.status} ${getErrorName(response)} ${JSON.stringify(response.body).slice(0, 500)}`

function matches(
  actual: RawResponse,
  { status, error, errorHeaderPattern, message, messagePattern, body, has }: ExpectedDataApiResponse,
): boolean {
  return (
    (status === undefined || actual.status === status) &&
    (error === undefined || getErrorName(actual) === error) &&
    new RegExp(errorHeaderPattern ?? '').test(actual.errorHeader) &&
    (message === undefined || actual.body.message === message) &&
    new RegExp(messagePattern ?? '').test(actual.body.message ?? '') &&
    (body === undefined || isDeepStrictEqual(actual.body, body)) &&
    contains(actual.body, has ?? {})
  )
}

function contains(actual: unknown, expected: unknown): boolean {
  if (typeof expected !== 'object' || expected === null || typeof actual !== 'object' || actual === null) {
    return actual === expected
  }
  if (Array.isArray(expected) && (actual as unknown[]).length !== expected.length) {
    return false
  }
  return Object.entries(expected).every(([key, value]) => contains((actual as Record<string, unknown>)[key], value))
}
