/** Named values that deployed databases or stacks depend on. A fact that only records existence has the value `true`. */
export type Facts = Record<string, string | number | boolean>

/** Describes each released fact that no longer holds. New facts are compatible. */
export function findBrokenFacts(released: Facts, current: Facts): string[] {
  return Object.entries(released).flatMap(([name, before]) => {
    const now = current[name]
    if (now === before) {
      return []
    }
    return [now === undefined ? `${name}: removed` : `${name}: changed from ${before} to ${now}`]
  })
}
