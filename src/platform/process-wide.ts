/**
 * Returns a value shared by all loaded copies of this package, such as the ESM and CommonJS builds. The copies can be
 * from different releases, so use a new name if you change the value's shape.
 */
export function processWide<Value>(name: string, create: () => Value): Value {
  return ((globalThis as Record<symbol, Value | undefined>)[Symbol.for(`aurora-outbox-relay.${name}`)] ??= create())
}
