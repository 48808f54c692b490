// Identifies the kinds of objects in users' payloads, parameters and events.

/** Unlike `instanceof`, this also recognizes objects from another realm, such as a test runner's sandbox. */
export function getTypeTag(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** Returns whether the value is a `Uint8Array` or `Buffer` from any realm. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && getTypeTag(value) === 'Uint8Array'
}

/** Returns whether the value is a `Date` from any realm. A subclass can have its own tag. */
export function isDate(value: unknown): value is Date {
  return value instanceof Date || getTypeTag(value) === 'Date'
}

/** Returns whether the value is an error from any realm. Under Jest, Node.js throws its errors from another realm. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || ['Error', 'DOMException'].includes(getTypeTag(value))
}

/** Returns whether the value is an array or a plain object, even from another realm, such as a test's sandbox. */
export function isPlainData(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) {
    return false
  }
  const prototype = Reflect.getPrototypeOf(value)
  return Array.isArray(value) || prototype === null || Object.hasOwn(prototype, 'isPrototypeOf')
}

export type Fields = Readonly<Record<string, unknown>>

/** Returns the value if it's an object, or an object without fields. */
export const toFields = (value: unknown): Fields =>
  typeof value === 'object' && value !== null ? (value as Fields) : {}
