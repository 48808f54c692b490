// Identifies the kinds of objects in users' payloads, parameters and events.

/** Unlike `instanceof`, this also recognizes objects from another realm, such as a test runner's sandbox. */
export function getTypeTag(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** Returns whether the value is an array or a plain object, even from another realm, such as a test's sandbox. */
export function isPlainData(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) {
    return false
  }
  const prototype = Reflect.getPrototypeOf(value)
  return Array.isArray(value) || prototype === null || Object.hasOwn(prototype, 'isPrototypeOf')
}
