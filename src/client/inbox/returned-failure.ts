// Recognizes a failure that a handler returns instead of throwing. A false positive would repeat the handler's email or
// payment on every retry, so this accepts only values that no successful call returns.
import { OutboxError } from '../../core/model/errors.js'
import { getTypeTag, isError, toFields, type Fields } from '../../platform/value-types.js'

const TOO_MANY_REQUESTS = 429
const FIRST_SERVER_ERROR = 500

/** Effect 3 marks its types with symbols, and Effect 4 with strings. */
const EFFECT_MARKS = [Symbol.for('effect/Effect'), '~effect/Effect']
const FIBER_MARKS = [Symbol.for('effect/Fiber'), '~effect/Fiber']

/** Throws if a handler's result means that its work failed or never ran. Nobody else reads that result. */
export function checkHandlerResult(result: unknown): void {
  if (result === undefined) {
    return
  }

  let failure: Error | undefined
  try {
    failure = findFailure(result)
  } catch {
    // A proxy, such as a validated configuration object, can throw for members that it doesn't have.
  }
  if (failure !== undefined) {
    throw failure
  }
}

function findFailure(result: unknown): Error | undefined {
  if (isError(result)) {
    return result
  }

  const fields = toFields(result)
  if (isFailedResult(fields)) {
    const reason = fields['error'] ?? fields['left'] ?? fields['failure']
    return isError(reason) ? reason : createReturnedError('a failed result', reason ?? result)
  }
  if (typeof result === 'function' || isUnrunEffect(fields)) {
    return createReturnedError('a function or an Effect that it never ran: run it and await its result', result)
  }
  if (isFailedResponse(fields)) {
    return createReturnedError(`a response with status ${Number(fields['status'])}`, result)
  }
  return undefined
}

/** Avoids reading a success's `error`, which throws in some libraries. */
function isFailedResult(fields: Fields): boolean {
  // neverthrow and purify-ts have a method.
  const method = fields['isErr'] ?? fields['isLeft']
  if (typeof method === 'function') {
    return method.call(fields) === true
  }
  // true-myth has two flags.
  if (fields['isErr'] === true && fields['isOk'] === false) {
    return true
  }

  // fp-ts and Effect have a tag. Check its content too, because users' own types can have the same tags.
  if (fields['_tag'] === 'Left') {
    return 'left' in fields
  }
  if (fields['_tag'] === 'Failure') {
    return 'cause' in fields || 'failure' in fields
  }

  // Resend and Supabase return this shape. Don't match `ok` or `success`, which can describe a final outcome.
  if (fields['data'] !== null || 'id' in fields) {
    return false
  }
  const { error } = fields
  return typeof error === 'object' && error !== null && !Array.isArray(error)
}

/** A successful result can be an Effect too, and so can an Option or a fiber that's already running. */
function isUnrunEffect(fields: Fields): boolean {
  const hasMark = (mark: PropertyKey) => mark in fields
  if (!EFFECT_MARKS.some(hasMark) || FIBER_MARKS.some(hasMark)) {
    return false
  }
  return !['Success', 'Right', 'Some', 'None'].includes(fields['_tag'] as string)
}

/** Another status can mean that the work is already done, such as 409 for a repeated request. */
function isFailedResponse(fields: Fields): boolean {
  const { status } = fields
  const isFailure = typeof status === 'number' && (status === TOO_MANY_REQUESTS || status >= FIRST_SERVER_ERROR)
  return isFailure && getTypeTag(fields) === 'Response'
}

const createReturnedError = (description: string, cause: unknown): OutboxError =>
  new OutboxError('FailureReturned', `the handler returned ${description}`, { cause })
