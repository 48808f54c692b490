/** The former name of a renamed destination keeps its row, whose target then also says which name has taken its place. */
export function targetOfFormerName(target: string, renamedTo: string): string {
  return `${target} (renamed to ${renamedTo})`
}

/** Splits a recorded target into the address and, for a former name, the name that has taken its place. */
export function parseRecordedTarget(recorded: string | null): { readonly target: string | null; readonly renamedTo?: string } {
  const [, target, renamedTo] = /^(.*) \(renamed to (\S+)\)$/.exec(recorded ?? '') ?? []
  return target === undefined || renamedTo === undefined ? { target: recorded } : { target, renamedTo }
}

interface Recorded {
  readonly name: string
  readonly configured: boolean
  readonly target: string | null
}

/** Maps each former name to the configured destination that it has become, through any number of renames. */
export function currentNames(destinations: readonly Recorded[]): ReadonlyMap<string, string> {
  const successorOf = (one: Recorded): Recorded | undefined => {
    const { renamedTo } = parseRecordedTarget(one.target)
    return destinations.find(({ name }) => name === renamedTo)
  }
  return new Map(
    destinations.flatMap((former) => {
      const chain = [former]
      for (let next = successorOf(former); next && !chain.includes(next); next = successorOf(next)) chain.push(next)
      const current = chain.at(-1) ?? former
      return current !== former && current.configured ? [[former.name, current.name] as const] : []
    }),
  )
}

/** Does the same for the former names that are still configured, which they are until a migration has moved their backlog. */
export function unfinishedRenames(destinations: readonly Recorded[]): ReadonlyMap<string, string> {
  const isConfigured = (former: string): boolean => destinations.some(({ name, configured }) => configured && name === former)
  return new Map([...currentNames(destinations)].filter(([former]) => isConfigured(former)))
}

/** What `currentNames` returned just before a former name was used again, which ends what its row says about the rename. */
export interface EarlierRenames {
  readonly untilMs: number
  readonly renames: ReadonlyMap<string, string>
}

/** A name's receipts belong to the `current` name of its first period that has not ended before them. */
export interface NamePeriod {
  readonly untilMs?: number
  readonly current: string
}

/** Lists the periods of each name that has been renamed. They and `earlier` are in the order of time. */
export function periodsOfNames(
  destinations: readonly Recorded[],
  earlier: readonly EarlierRenames[],
): ReadonlyMap<string, readonly NamePeriod[]> {
  const steps = [...earlier, { untilMs: undefined, renames: currentNames(destinations) }]
  const periodsOf = (name: string): readonly NamePeriod[] =>
    steps.flatMap(({ untilMs, renames }, index) => {
      if (!renames.has(name)) return []
      const current = steps.slice(index).reduce((known, step) => step.renames.get(known) ?? known, name)
      return [{ ...(untilMs !== undefined && { untilMs }), current }]
    })
  return new Map(steps.flatMap(({ renames }) => [...renames.keys()]).map((name) => [name, periodsOf(name)]))
}
