/** The digest that `appendDigest` adds. A former name's suffix can follow it. */
const DIGEST_SUFFIX = / #([\da-f]{8})(?=(?: \(renamed to \S+\))?$)/

/** Returns the target to store. A digest distinguishes webhooks or routing keys that have the same address. */
export function appendDigest(target: string, digest: string | undefined): string {
  return digest === undefined ? target : `${target} #${digest}`
}

/** Splits a stored target into the text that operators see and the digest, if it has one. */
export function splitDigest(recorded: string | null): {
  readonly target: string | null
  readonly digest: string | undefined
} {
  return { target: recorded?.replace(DIGEST_SUFFIX, '') ?? null, digest: DIGEST_SUFFIX.exec(recorded ?? '')?.[1] }
}

/** A renamed destination keeps a row under its old name. Returns that row's target, which records the new name. */
export function targetOfFormerName(target: string, renamedTo: string): string {
  return `${target} (renamed to ${renamedTo})`
}

/** Splits a stored target into the address and, if the destination was renamed, its new name. */
export function parseRecordedTarget(recorded: string | null): {
  readonly target: string | null
  readonly renamedTo?: string
} {
  const [, target, renamedTo] = /^(.*) \(renamed to (\S+)\)$/.exec(recorded ?? '') ?? []
  return target === undefined || renamedTo === undefined ? { target: recorded } : { target, renamedTo }
}

export interface RecordedDestination {
  readonly name: string
  /** False if the current deployment does not have this destination. */
  readonly configured: boolean
  readonly target: string | null
}

/** Maps each former name to its current configured destination, following any number of renames. */
export function currentNames(destinations: readonly RecordedDestination[]): ReadonlyMap<string, string> {
  const findSuccessor = (destination: RecordedDestination): RecordedDestination | undefined => {
    const { renamedTo } = parseRecordedTarget(destination.target)
    return destinations.find(({ name }) => name === renamedTo)
  }

  return new Map(
    destinations.flatMap((former) => {
      const chain = [former]
      for (let next = findSuccessor(former); next && !chain.includes(next); next = findSuccessor(next)) {
        chain.push(next)
      }

      const current = chain.at(-1) ?? former
      return current !== former && current.configured ? [[former.name, current.name] as const] : []
    }),
  )
}

/**
 * Like `currentNames`, but only for former names that remain configured because a migration hasn't moved their backlog
 * yet.
 */
export function unfinishedRenames(destinations: readonly RecordedDestination[]): ReadonlyMap<string, string> {
  const isConfigured = (former: string): boolean =>
    destinations.some(({ name, configured }) => configured && name === former)
  return new Map([...currentNames(destinations)].filter(([former]) => isConfigured(former)))
}

/**
 * A snapshot of `currentNames` from just before a former name was reused, which overwrites the record of its rename.
 */
export interface EarlierRenames {
  readonly untilMs: number
  readonly renames: ReadonlyMap<string, string>
}

/**
 * A period during which a name referred to the destination now called `current`. To find a receipt's destination, use
 * the first period that ends at or after the receipt's time.
 */
export interface NamePeriod {
  readonly untilMs?: number
  readonly current: string
}

/**
 * Lists the periods for each renamed destination in chronological order. `earlier` must also be in chronological order.
 */
export function buildNamePeriods(
  destinations: readonly RecordedDestination[],
  earlier: readonly EarlierRenames[],
): ReadonlyMap<string, readonly NamePeriod[]> {
  const steps = [...earlier, { untilMs: undefined, renames: currentNames(destinations) }]
  const listPeriods = (name: string): readonly NamePeriod[] =>
    steps.flatMap(({ untilMs, renames }, index) => {
      if (!renames.has(name)) {
        return []
      }
      const current = steps.slice(index).reduce((known, step) => step.renames.get(known) ?? known, name)
      return [{ ...(untilMs !== undefined && { untilMs }), current }]
    })

  return new Map(steps.flatMap(({ renames }) => [...renames.keys()]).map((name) => [name, listPeriods(name)]))
}
