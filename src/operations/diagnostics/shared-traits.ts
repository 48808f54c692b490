import type { Cause } from '../../store/monitor/causes.js'

/** What all rejected events of a problem have in common. A field is null if they differ in it. */
export interface SharedTraits {
  /** The number of rejected events. */
  readonly events: number
  readonly eventType: string | null
  readonly orderingKey: string | null
  /** The beginning of their ordering keys, such as `tenant-7/`, if the keys are not all the same. */
  readonly keyPrefix: string | null
  readonly errorCode: string | null
}

/** Compares the events of these causes that were rejected. Returns null if there is none. */
export function sharedTraitsOf(causes: readonly Cause[]): SharedTraits | null {
  const rejected = causes.filter(({ errorCode }) => errorCode !== null)
  if (rejected.length === 0) return null
  const keys = rejected.flatMap(({ keyRange }) => keyRange)
  const orderingKey = onlyValue(keys)
  return {
    events: rejected.reduce((sum, { events }) => sum + events, 0),
    eventType: onlyValue(rejected.flatMap(({ typeRange }) => typeRange)),
    orderingKey,
    keyPrefix: orderingKey === null ? commonPrefix(keys) : null,
    errorCode: onlyValue(rejected.map(({ errorCode }) => errorCode ?? '')),
  }
}

function onlyValue([first = '', ...others]: readonly string[]): string | null {
  return first !== '' && others.every((value) => value === first) ? first : null
}

/** Returns the longest common prefix that ends with a separator. `order-1` would misdescribe `order-10` and `order-19`. */
function commonPrefix(keys: readonly string[]): string | null {
  const [first = ''] = keys
  const prefixes = [...first.matchAll(/[-_:/.#|]/g)].map(({ index }) => first.slice(0, index + 1))
  return prefixes.reverse().find((prefix) => keys.every((key) => key.startsWith(prefix))) ?? null
}
