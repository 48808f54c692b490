/**
 * Returns a value that all copies of this package share, such as its ES module and CommonJS builds. Those copies may be of other
 * releases, so a value whose shape changes needs a new name.
 */
export function processWide<Value>(name: string, create: () => Value): Value {
  return ((globalThis as Record<symbol, Value | undefined>)[Symbol.for(`aurora-outbox-relay.${name}`)] ??= create())
}
