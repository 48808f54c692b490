import { listUncommentedTexts } from './sql-code.js'

/**
 * Matches statements that write events. In installations from the first release, the events table is named `outbox`.
 */
const WRITE = /\binto\s+[\w"`$]+ ?\. ?["`]?(?:events|outbox)\b|\. ?write_events\w* ?\(/i

/**
 * Returns whether a statement writes events and should invoke the relay on commit. This inspects the SQL because the
 * statement can come from any copy or release of this package, or from the service itself. A false match only costs an
 * extra invocation.
 */
export const writesEvents = (sql: string): boolean => listUncommentedTexts(sql).some((text) => WRITE.test(text))
