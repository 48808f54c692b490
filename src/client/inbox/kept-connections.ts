import { processWide } from '../../core/model/process-wide.js'

/** Tracks the database connections that abandoned attempts still hold. */
export class KeptConnections {
  #count = 0
  #onlyConnectionFree: Promise<unknown> | undefined

  get isAnyKept(): boolean {
    return this.#count > 0
  }

  /**
   * Await this before starting a transaction. If there's only one connection, a new transaction would commit or roll back the
   * abandoned transaction.
   */
  get onlyConnectionFree(): Promise<unknown> | undefined {
    return this.#onlyConnectionFree
  }

  keepUntil(transaction: Promise<unknown>, { mayBeOnlyConnection }: { readonly mayBeOnlyConnection: boolean }): void {
    this.#count += 1
    const freed = Promise.allSettled([transaction]).then(() => (this.#count -= 1))
    if (mayBeOnlyConnection) this.#onlyConnectionFree = Promise.resolve(this.#onlyConnectionFree).then(() => freed)
  }
}

const ofDatabase = processWide('kept-connections', () => new WeakMap<object, KeptConnections>())

/** Returns one tracker per database because multiple inboxes can share a database. */
export function keptConnectionsOf(database: unknown): KeptConnections {
  const key = Object(database) as object
  const kept = ofDatabase.get(key) ?? new KeptConnections()
  ofDatabase.set(key, kept)
  return kept
}
