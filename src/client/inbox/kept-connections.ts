import { processWide } from '../../core/model/process-wide.js'

/** Knows the connections of a database that abandoned attempts still keep. */
export class KeptConnections {
  #count = 0
  #onlyConnectionFree: Promise<unknown> | undefined

  get isAnyKept(): boolean {
    return this.#count > 0
  }

  /** Another transaction on the only connection would commit or roll back the abandoned one, so none may begin before this. */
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

/** Several inboxes may share a database. */
export function keptConnectionsOf(database: unknown): KeptConnections {
  const key = Object(database) as object
  const kept = ofDatabase.get(key) ?? new KeptConnections()
  ofDatabase.set(key, kept)
  return kept
}
