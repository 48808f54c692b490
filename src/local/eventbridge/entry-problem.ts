import { tryParseJson } from '../../platform/json.js'
import { isObject, text } from '../protocol/service-call.js'

/** The `PutEvents` size limit. AWS documents it as "1 MB", so use the stricter, decimal interpretation. */
export const MAX_REQUEST_BYTES = 1_000_000
const MAX_DETAIL_TYPE = 128
const MAX_SOURCE = 256
const MAX_DEPTH = 1000
const INT64_MAX = 9_223_372_036_854_775_807n

export interface EntryProblem {
  readonly code: string
  readonly message: string
}

/** Returns the reason EventBridge would reject this entry, or undefined if it's valid. */
export function findEntryProblem(entry: Readonly<Record<string, unknown>>): EntryProblem | undefined {
  const invalid = (message: string) => ({ code: 'InvalidArgument', message })
  for (const field of ['Source', 'DetailType', 'Detail']) {
    if (text(entry[field]) === '') {
      return invalid(`Parameter ${field} is not valid. Reason: ${field} is a required argument.`)
    }
  }

  const source = text(entry['Source'])
  if (source.startsWith('aws.')) {
    return { code: 'NotAuthorizedForSourceException', message: `Not authorized for the source: ${source}.` }
  }
  if (source.length > MAX_SOURCE) {
    return invalid(`Parameter Source is not valid. Reason: longer than ${MAX_SOURCE} characters.`)
  }

  const detailType = text(entry['DetailType'])
  if (detailType.length > MAX_DETAIL_TYPE) {
    return invalid(
      `Parameter DetailType is not valid. Reason: ${detailType.length} characters, at most ${MAX_DETAIL_TYPE} are allowed.`,
    )
  }

  const { Time: time, Resources: resources, TraceHeader: trace } = entry
  if (time !== undefined && (typeof time !== 'number' || !Number.isFinite(time))) {
    return invalid('Parameter Time is not valid.')
  }
  if (
    resources !== undefined &&
    !(
      Array.isArray(resources) && resources.every((resource) => typeof resource === 'string' && resource.length <= 2048)
    )
  ) {
    return invalid(
      'Parameter Resources is not valid. Reason: a list of strings of at most 2048 characters is expected.',
    )
  }
  if (trace !== undefined && (typeof trace !== 'string' || trace === '' || trace.length > 500)) {
    return invalid('Parameter TraceHeader is not valid. Reason: 1 to 500 characters are expected.')
  }

  const detailProblem = findDetailProblem(text(entry['Detail']))
  return detailProblem === undefined ? undefined : { code: 'MalformedDetail', message: detailProblem }
}

/**
 * Calculates an entry's size like EventBridge does: the UTF-8 length of its strings, plus 14 bytes if `Time` is set.
 */
export function countEntryBytes(entry: Readonly<Record<string, unknown>>): number {
  const resources: unknown[] = Array.isArray(entry['Resources']) ? entry['Resources'] : []
  const texts = [entry['Source'], entry['DetailType'], entry['Detail'], ...resources]
  return texts.reduce(
    (sum: number, value) => sum + Buffer.byteLength(text(value)),
    entry['Time'] === undefined ? 0 : 14,
  )
}

function findDetailProblem(detail: string): string | undefined {
  const parsed = tryParseJson(detail)
  if (parsed === undefined) {
    return 'Detail is malformed.'
  }

  if (!isObject(parsed)) {
    return 'Detail is malformed: it is not a JSON object.'
  }
  return findTokenProblem(detail)
}

/** Checks nesting depth and integer range in the raw text because JSON.parse rounds large integers. */
function findTokenProblem(json: string): string | undefined {
  let depth = 0
  for (const { 0: token, index } of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{[]|[}\]]|-?\d[\d.eE+-]*/g)) {
    if (token === '{' || token === '[') {
      depth += 1
    } else if (token === '}' || token === ']') {
      depth -= 1
    } else if (/^-?\d+$/.test(token) && isBeyondInt64(token)) {
      return `Detail is malformed: the integer at position ${index} does not fit into 64 bits.`
    }
    if (depth > MAX_DEPTH) {
      return `Detail is malformed: more than ${MAX_DEPTH} levels.`
    }
  }
  return undefined
}

function isBeyondInt64(digits: string): boolean {
  // Integers with fewer than 19 digits always fit, so skip the BigInt conversion.
  if (digits.length < 19) {
    return false
  }
  const value = BigInt(digits)
  return value > INT64_MAX || value < -INT64_MAX - 1n
}
