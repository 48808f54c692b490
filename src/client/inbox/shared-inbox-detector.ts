import { emitWarning } from '../../core/model/node-process.js'
import type { InboxRecord } from '../../store/shared/inbox-port.js'
import type { InboxSession, InNewSession } from './session.js'

/** Compares queue ARNs to detect consumers that share the unnamed inbox and therefore skip each other's events. */
export class SharedInboxDetector {
  readonly #inNewSession: InNewSession
  readonly #schema: string
  readonly #reportedQueues = new Set<string>()
  #isSupported: boolean | undefined

  constructor(inNewSession: InNewSession, schema: string) {
    this.#inNewSession = inNewSession
    this.#schema = schema
  }

  /**
   * Returns whether the inbox schema is recent enough to store queue ARNs. The check uses a separate transaction to
   * avoid affecting the handler's snapshot.
   */
  async isSupported(): Promise<boolean> {
    return (this.#isSupported ??= await this.#inNewSession(({ store, run }) => store.canStoreQueue(run, this.#schema)))
  }

  /** Makes `isSupported` ask again, in case the database was restored to a state before its migration. */
  reset(): void {
    this.#isSupported = undefined
  }

  /** Warns if a skipped event was first recorded from a different queue. Each queue is reported once. */
  async checkSkipped({ store, run }: InboxSession, record: InboxRecord): Promise<void> {
    if (record.queueArn === undefined) {
      return
    }

    const [row] = await run(store.selectStatement(record, 'queue_arn AS queue'))
    const otherQueue = row?.['queue']
    if (typeof otherQueue !== 'string' || otherQueue === record.queueArn || this.#reportedQueues.has(otherQueue)) {
      return
    }

    this.#reportedQueues.add(otherQueue)
    emitWarning(
      `Event ${record.eventId} from ${record.queueArn} was skipped because the handler for ${otherQueue} recorded it in ` +
        `${record.schema}.inbox. If these are different consumers, they are losing events: name each one with ` +
        'createInbox({ consumer }), and set ownsUnnamedInbox for only one of them',
      'SharedInboxWarning',
    )
  }
}
