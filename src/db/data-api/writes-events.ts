/** The table is called `outbox` where the first release installed it. */
const WRITE = /\binto\s+[\w"`$]+\.["`]?(?:events|outbox)\b|\.write_events\(/i

/**
 * Tells whether a statement writes events, so that its commit rings the relay. It reads the SQL, because the statement may come
 * from any copy or release of this package, or from the service itself. A table of the same name only costs a needless ring.
 */
export const writesEvents = (sql: string): boolean => WRITE.test(sql)
