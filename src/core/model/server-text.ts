/** The key of the part of a `SqlError`'s message that the server wrote. */
export const SERVER_TEXT = Symbol.for('aurora-outbox-relay.server-text')
