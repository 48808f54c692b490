import { ConfigurationError } from '../../core/model/errors.js'

export const TRANSACTION_ADVICE =
  "pass your library's transaction object while it is still open, not a pool, repository or global manager"

/**
 * Creates the error for a missing transaction, without which an event or inbox record could commit separately from your
 * data.
 */
export const noTransaction = (advice: string): ConfigurationError =>
  new ConfigurationError(
    'tx',
    `tx is not an open transaction: ${advice}. If tx is a mock, use recordTransaction from aurora-outbox-relay/testing`,
  )
