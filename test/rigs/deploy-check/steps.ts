// The account check imports these until it moves to scripts/.
import { waitFor } from '../../../scripts/support/poll.js'

export { getFailureMessage } from '../../../scripts/support/failure.js'

export const until = <Found>(
  description: string,
  seconds: number,
  signal: AbortSignal,
  poll: () => Promise<Found | undefined>,
): Promise<Found> => waitFor(description, { seconds, signal, intervalMs: 500 }, poll)
