// Some errors end with general advice that a caller with more context replaces, for example with the exact GRANT
// statement. These errors also store the parts of their message so that callers don't depend on its wording.

/** Advice that a caller can replace with something more specific. */
export interface GeneralAdvice {
  readonly kind: 'missing-object' | 'missing-privilege'
  /** Explains the error. In the message, it precedes the fix. */
  readonly diagnosis?: string
  readonly fix: string
}

/** Advice that's specified as a string is already specific, so it's never replaced. */
export type Advice = string | GeneralAdvice

export interface MessageParts {
  /** The message up to the advice, without the separator. */
  readonly summary: string
  readonly advice?: Advice | undefined
}

interface GeneralParts extends MessageParts {
  readonly advice: GeneralAdvice
}

const PARTS = Symbol('message parts')

const findParts = (error: unknown): GeneralParts | undefined =>
  error instanceof Error ? (error as { readonly [PARTS]?: GeneralParts })[PARTS] : undefined

/** The property isn't enumerable because the errors are public, and users log, serialize and compare them. */
function setParts(error: Error, parts: GeneralParts | undefined): void {
  Object.defineProperty(error, PARTS, { value: parts, configurable: true })
}

export function formatMessage({ summary, advice }: MessageParts): string {
  if (advice === undefined) {
    return summary
  }
  if (typeof advice === 'string') {
    return `${summary}; ${advice}`
  }
  return advice.diagnosis === undefined ? `${summary}; ${advice.fix}` : `${summary}; ${advice.diagnosis}: ${advice.fix}`
}

/** Stores the parts that an error's message was built from, if its advice is general. Returns the error. */
export function withParts<Failure extends Error>(error: Failure, parts: MessageParts | undefined): Failure {
  if (typeof parts?.advice === 'object') {
    setParts(error, { summary: parts.summary, advice: parts.advice })
  }
  return error
}

/**
 * Passes general advice on to an error that quotes the whole message of `wrapped`, and returns the wrapper. Only the
 * wrapper's text before the quotation becomes part of its summary. `OutboxError` does this for its `cause`.
 */
export function inheritAdvice<Failure extends Error>(wrapper: Failure, wrapped: unknown): Failure {
  const parts = findParts(wrapped)
  if (parts === undefined) {
    return wrapper
  }

  const start = wrapper.message.indexOf((wrapped as Error).message)
  if (start !== -1) {
    setParts(wrapper, { summary: wrapper.message.slice(0, start) + parts.summary, advice: parts.advice })
  }
  return wrapper
}

export const findGeneralAdvice = (error: Error): GeneralAdvice | undefined => findParts(error)?.advice

/** Returns the message up to its general advice, or the whole message if it has none. */
export const getSummary = (error: Error): string => findParts(error)?.summary ?? error.message

/**
 * Replaces the general advice and any text after it, or appends the advice if the error has none. Modifies the error in
 * place because callers depend on its class and codes.
 */
export function replaceAdvice(error: Error, advice: Advice): void {
  const summary = getSummary(error)
  error.message = formatMessage({ summary, advice })
  setParts(error, typeof advice === 'string' ? undefined : { summary, advice })
}
