import type { Mutant } from './mutant.js'

const HANDLER = 'src/client/inbox/sqs-handler.ts'
const OF_HANDLER = 'test/e2e/sqs-handler.test.ts'
const OF_TIMEOUT = 'test/db/inbox-timeout.slow.test.ts'

/** What becomes of a message at its consumer. */
export const mutantsOfConsumers: readonly Mutant[] = [
  {
    name: 'delete-a-failed-message',
    breaks: 'a message whose handler failed is not reported, so Lambda deletes it',
    file: HANDLER,
    find: 'batchItemFailures.push({ itemIdentifier: messageId })',
    replace: '',
    killers: [{ file: OF_HANDLER, test: 'is redelivered alone, and is logged without its payload' }],
  },
  {
    name: 'go-on-behind-a-failed-message',
    breaks: 'messages behind a failed one of their group are handled before it',
    file: HANDLER,
    find: 'if (group !== undefined) failedGroups.add(group)',
    replace: '',
    killers: [{ file: OF_HANDLER, test: 'holds back later messages of its FIFO group' }],
  },
  {
    name: 'ignore-a-failed-group',
    breaks: 'a message takes effect although an earlier one of its key has failed in the same batch',
    file: HANDLER,
    find: '!failedGroups.has(group)',
    replace: 'true',
    killers: [{ file: 'test/e2e/chaos/consumers.slow.test.ts', test: 'takes effect once at each consumer, in key order' }],
  },
  {
    name: 'guess-an-unreadable-result',
    breaks: 'a result that the inbox cannot read counts as a duplicate, so the event is lost',
    file: 'src/store/shared/inbox-answer.ts',
    find: 'rows.length === 1 && pattern.test(String(value))',
    replace: 'true',
    killers: [{ file: 'test/unit/store/inbox-answer.test.ts', test: 'are never guessed' }],
  },
  {
    name: 'start-a-handler-too-late',
    breaks: 'a handler starts although its message was already reported as failed',
    file: 'src/client/inbox/attempt.ts',
    find: 'if (this.#reason !== undefined) throw this.#reason',
    replace: '',
    killers: [{ file: OF_TIMEOUT, test: 'starts no handler in a transaction that begins too late' }],
  },
  {
    name: 'leave-a-statement-running',
    breaks: 'a handler that times out in a statement keeps its locks until that statement ends',
    file: 'src/client/inbox/end-session.ts',
    find: 'id !== undefined',
    replace: 'false',
    killers: [{ file: OF_TIMEOUT, test: 'ends a statement that waits for a lock' }],
  },
  {
    name: 'share-the-inbox-between-names',
    breaks: 'named consumers share their records, so the second one skips every event',
    file: 'src/store/shared/inbox-sql.ts',
    find: '? {} : { consumer }',
    replace: "? {} : { consumer: 'shared' }",
    killers: [{ file: 'test/db/postgres/drivers.test.ts', test: 'each named consumer handles an event once' }],
  },
  {
    name: 'forget-the-unnamed-inbox',
    breaks: 'a consumer repeats the effects that it had before it was named',
    file: 'src/client/inbox/inbox.ts',
    find: 'consumer === undefined || ownsUnnamedInbox',
    replace: 'consumer === undefined',
    killers: [{ file: 'test/db/postgres/inbox.test.ts', test: 'is skipped by the owner of the unnamed inbox' }],
  },
  {
    name: 'ignore-a-misspelt-event-type',
    breaks: 'a message whose handler is registered under a misspelt type is deleted',
    file: 'src/client/inbox/handler-lookup.ts',
    find: '    requireNotMisnamed(type, objects)\n',
    replace: '',
    killers: [{ file: OF_HANDLER, test: 'registered under a misspelt type' }],
  },
  {
    name: 'ignore-an-unknown-version',
    breaks: 'a message of a version without a handler is deleted',
    file: 'src/client/inbox/handler-lookup.ts',
    find: 'if (candidates.length > 0)',
    replace: 'if (false)',
    killers: [{ file: OF_HANDLER, test: 'fails a version that has no handler' }],
  },
  {
    name: 'take-any-resource-for-an-event-id',
    breaks: 'an event of another service counts as one of ours, with an ARN for its id: all but the first are ignored',
    file: 'src/client/inbox/sqs-record.ts',
    find: 'isEventId ? id : undefined',
    replace: 'id',
    killers: [{ file: 'test/unit/client/sqs-record.test.ts', test: 'from EventBridge if the id is a ULID' }],
  },
  {
    name: 'repeat-a-wrong-value',
    breaks: 'the error of a wrong payload repeats its value, and so do logs',
    file: 'src/client/writer/define-event.ts',
    find: 'withoutValue(issue)}`)',
    replace: 'withoutValue(issue) && issue.message}`)',
    killers: [{ file: 'test/unit/client/define-event.test.ts', test: 'with the path and without the value' }],
  },
]
