/** Identifies the error even if a process loads both the CommonJS and ES module builds. */
const NON_RETRYABLE = Symbol.for('aurora-outbox-relay.non-retryable')

/**
 * Throw this error or a subclass from a handler if its event can never succeed. With `sqsHandler`'s `sqs` option, the
 * message moves to the dead-letter queue without waiting between attempts. Otherwise, it's an ordinary error.
 */
export class NonRetryableError extends Error {
  // Don't extend OutboxError, whose messages are logged. This message might contain payload data.

  /** The error's name, which appears in the log. */
  override name = 'NonRetryableError'

  constructor(
    message?: string,
    options?: {
      /** The underlying error. */
      readonly cause?: unknown
    },
  ) {
    super(message, options)
    // Marking the prototype instead would keep this class in every bundle.
    Object.defineProperty(this, NON_RETRYABLE, { value: true })
  }
}

export function isNonRetryable(error: unknown): boolean {
  return NON_RETRYABLE in Object(error)
}
