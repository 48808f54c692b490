import { eventHandler } from '../../../src/client/inbox/event-handler.js'
import type { ReceivedEvent } from '../../../src/core/model/received-event.js'
import type { ShopDatabase } from './database.js'

/** Each event's payload contains its index in `shop.committed`. */
export type ShopMessage = Pick<ReceivedEvent<{ readonly n: number }>, 'id' | 'replayid' | 'data'>

/** What a consumer does with each event type. `*` stands for all other types. Only `ignore` records a skipped event. */
export type Handlers = Readonly<Record<string, 'apply' | 'ignore' | 'omit' | 'throw'>>

const HANDLER_FAILURE = new Error('the handler failed')

/** A consumer handles its messages only when the shop tells it to. */
export class Consumer {
  /** The handled messages, in order. */
  effects: ShopMessage[] = []
  /** The destinations whose new events it should get. */
  readonly sources = new Set<string>()
  isRunning = true
  /** Without an inbox, every message takes effect. */
  hasInbox = true
  /** The name that it passes to `createInbox`. */
  inboxName: string
  /** Only applies to a consumer that has an inbox. */
  handlers: Handlers = { '*': 'apply' }
  /** Whether a message is waiting for a retry, or behind one in its message group. It doesn't block other messages. */
  isHeld: (message: ShopMessage) => boolean = () => false
  /** Messages that were received but not deleted. A failing message blocks the rest until the next attempt. */
  #received: ShopMessage[] = []

  constructor(
    readonly name: string,
    readonly keepsOrder: boolean,
    private readonly database: ShopDatabase,
    /** Removes some messages from its queue. */
    public take: () => Promise<readonly ShopMessage[]>,
  ) {
    this.inboxName = name
  }

  async work(): Promise<void> {
    const handle = this.#createHandler()
    while (this.isRunning) {
      const message = await this.#findNextMessage()
      if (message === undefined) {
        return
      }

      try {
        await handle(message as ReceivedEvent)
      } catch (error) {
        const hasNoHandler = error instanceof Error && error.message.includes('has no handler')
        if (error === HANDLER_FAILURE || (hasNoHandler && this.keepsOrder)) {
          return
        }
        // On a standard queue, a message without a handler moves to the dead-letter queue and blocks nothing.
        if (!hasNoHandler) {
          throw error
        }
      }
      this.#received.splice(this.#received.indexOf(message), 1)
    }
  }

  /** Deletes the messages in its queue. */
  async purge(): Promise<void> {
    this.#received = []
    while ((await this.take()).length > 0) {}
  }

  /** Returns a function that restores its data and its inbox to this moment. */
  backUp(): () => Promise<void> {
    const effects = [...this.effects]
    return async () => {
      const undone = this.effects.slice(effects.length).map(({ id }) => `'${id}'`)
      await this.database.query(
        `DELETE FROM outbox.inbox_events WHERE consumer = $1 AND event_id IN (${undone.join()})`,
        [this.inboxName],
      )
      this.effects = effects
    }
  }

  async #findNextMessage(): Promise<ShopMessage | undefined> {
    for (;;) {
      const message = this.#received.find((received) => !this.isHeld(received))
      if (message !== undefined) {
        return message
      }

      const messages = await this.take()
      if (messages.length === 0) {
        return undefined
      }
      this.#received.push(...messages)
    }
  }

  #createHandler(): (event: ReceivedEvent) => Promise<unknown> {
    const actions = {
      apply: (event: ReceivedEvent) => Promise.resolve(this.effects.push(event as ShopMessage)),
      ignore: () => Promise.resolve(),
      omit: null,
      throw: () => Promise.reject(HANDLER_FAILURE),
    }
    if (!this.hasInbox) {
      return actions.apply
    }

    const handlers = Object.entries(this.handlers).map(([type, action]) => [type, actions[action]] as const)
    return eventHandler<unknown>(this.database.inboxOf(this.inboxName), Object.fromEntries(handlers))
  }
}
