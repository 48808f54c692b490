import { randomUUID } from 'node:crypto'
import { parseJsonObject } from '../../platform/json.js'
import type { ServiceRequest, ServiceResponse } from '../shared/service.js'

export const SERVICES = ['sqs', 'sns', 'events', 'rds-data', 'secretsmanager', 'sts', 'lambda', 'scheduler'] as const
export type ServiceName = (typeof SERVICES)[number]

/** All local queues, topics and buses use this account and region, regardless of the caller's credentials. */
export const ACCOUNT = '000000000000'
export const REGION = 'us-east-1'

/** An incoming request, with its service and operation. */
export interface ServiceCall {
  /** The AWS service, such as `sqs`. */
  readonly service: ServiceName
  /** The operation's name in the API, such as `SendMessageBatch`. */
  readonly operation: string
  /** The HTTP request. */
  readonly request: ServiceRequest
}

const DATA_API_OPERATIONS: Readonly<Record<string, string>> = {
  '/Execute': 'ExecuteStatement',
  '/BatchExecute': 'BatchExecuteStatement',
  '/BeginTransaction': 'BeginTransaction',
  '/CommitTransaction': 'CommitTransaction',
  '/RollbackTransaction': 'RollbackTransaction',
  '/ExecuteSql': 'ExecuteSql',
}

const FORM_VERSIONS: Readonly<Record<string, 'sns' | 'sts'>> = { '2010-03-31': 'sns', '2011-06-15': 'sts' }

/** Identifies a request's service and operation. Returns undefined if it isn't for an emulated service. */
export function identify(request: ServiceRequest): ServiceCall | undefined {
  const path = request.path.split('?', 1)[0] ?? ''
  const dataApi = DATA_API_OPERATIONS[path]
  if (dataApi !== undefined) {
    return { service: 'rds-data', operation: dataApi, request }
  }

  if (/^\/2015-03-31\/functions\/[^/]+\/invocations$/.test(path)) {
    return { service: 'lambda', operation: 'Invoke', request }
  }
  if (request.method === 'POST' && path.startsWith('/schedules/')) {
    return { service: 'scheduler', operation: 'CreateSchedule', request }
  }

  const [target, operation] = (request.headers['x-amz-target'] ?? '').split('.')
  if (target === 'AmazonSQS' && operation !== undefined) {
    return { service: 'sqs', operation, request }
  }
  if (target === 'AWSEvents' && operation !== undefined) {
    return { service: 'events', operation, request }
  }
  if (target === 'secretsmanager' && operation !== undefined) {
    return { service: 'secretsmanager', operation, request }
  }

  if ((request.headers['content-type'] ?? '').includes('x-www-form-urlencoded')) {
    const form = parseFormBody(request)
    const action = form.get('Action')
    // Identify the service by its API version. SNS, STS and SQS all accept forms, but their versions differ.
    const service = FORM_VERSIONS[form.get('Version') ?? '']
    if (action !== null && service !== undefined) {
      return { service, operation: action, request }
    }
  }
  return undefined
}

/** The JSON object in a request's body; undefined if there is none. */
export function parseJsonBody(request: ServiceRequest): Record<string, unknown> | undefined {
  return parseJsonObject(request.body.toString('utf8'))
}

export function parseFormBody(request: ServiceRequest): URLSearchParams {
  return new URLSearchParams(request.body.toString('utf8'))
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export function text(value: unknown): string {
  return typeof value === 'string' ? value : ''
}

/** Extracts the queue name from a URL, ignoring the host. Returns '' if it isn't a queue URL in the local account. */
export function parseQueueName(queueUrl: unknown): string {
  if (!URL.canParse(text(queueUrl))) {
    return ''
  }
  const [account, name, ...rest] = new URL(text(queueUrl)).pathname.split('/').slice(1)
  return account === ACCOUNT && name !== undefined && rest.length === 0 ? name : ''
}

/** Returns the last segment of an ARN. A plain name is returned unchanged. */
export function parseResourceName(arnOrName: unknown): string {
  return text(arnOrName).split(/[:/]/).at(-1) ?? ''
}

const CONTENT_TYPES: Readonly<Record<ServiceName, string>> = {
  sqs: 'application/x-amz-json-1.0',
  sns: 'text/xml',
  events: 'application/x-amz-json-1.1',
  'rds-data': 'application/json',
  secretsmanager: 'application/x-amz-json-1.1',
  sts: 'text/xml',
  lambda: 'application/json',
  scheduler: 'application/json',
}

const XML_NAMESPACES = {
  sns: 'http://sns.amazonaws.com/doc/2010-03-31/',
  sts: 'https://sts.amazonaws.com/doc/2011-06-15/',
} as const

/** Builds a successful JSON response. */
export function buildJsonResponse(service: ServiceName, body: unknown): ServiceResponse {
  return { status: 200, headers: buildResponseHeaders(service), body: JSON.stringify(body) }
}

/** Builds a successful XML response. */
export function buildXmlResponse(operation: string, result: string, service: 'sns' | 'sts' = 'sns'): ServiceResponse {
  const body =
    `<${operation}Response xmlns="${XML_NAMESPACES[service]}"><${operation}Result>${result}</${operation}Result>` +
    `<ResponseMetadata><RequestId>${randomUUID()}</RequestId></ResponseMetadata></${operation}Response>`
  return { status: 200, headers: buildResponseHeaders(service), body }
}

export interface ServiceFault {
  readonly name: string
  readonly status: number
  readonly message: string
}

/** Builds an error response in the service's wire format so that any SDK can decode the error name. */
export function buildErrorResponse(service: ServiceName, fault: ServiceFault): ServiceResponse {
  const side = fault.status < 500 ? 'Sender' : 'Receiver'
  if (service === 'sns' || service === 'sts') {
    const body =
      `<ErrorResponse xmlns="${XML_NAMESPACES[service]}"><Error><Type>${side}</Type><Code>${escapeXml(fault.name)}</Code>` +
      `<Message>${escapeXml(fault.message)}</Message></Error><RequestId>${randomUUID()}</RequestId></ErrorResponse>`
    return { status: fault.status, headers: buildResponseHeaders(service), body }
  }

  const type = service === 'sqs' ? `com.amazonaws.sqs#${fault.name}` : fault.name
  return {
    status: fault.status,
    headers: {
      ...buildResponseHeaders(service),
      'x-amzn-errortype': fault.name,
      ...(service === 'sqs' ? { 'x-amzn-query-error': `${fault.name};${side}` } : {}),
    },
    body: JSON.stringify({ __type: type, message: fault.message }),
  }
}

export function escapeXml(value: string): string {
  const entities: Readonly<Record<string, string>> = {
    '&': '&amp;',
    '<': '&lt;',
    '>': '&gt;',
    '"': '&quot;',
    "'": '&apos;',
  }
  return value.replace(/[&<>"']/g, (char) => entities[char] ?? char)
}

function buildResponseHeaders(service: ServiceName): Record<string, string> {
  return { 'content-type': CONTENT_TYPES[service], 'x-amzn-requestid': randomUUID() }
}
