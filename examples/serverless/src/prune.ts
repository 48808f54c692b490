import { inbox } from './stock.js'

/** A record must outlive every copy of its event, and the dead-letter queue keeps a message for up to 14 days. */
export async function handler() {
  const result = await inbox.prune({ olderThanDays: 30, signal: AbortSignal.timeout(240_000) })
  if (result.more) throw new Error(`${result.deleted} records were pruned, but more remain: run this more often`)
  return result
}
