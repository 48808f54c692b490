/** The former name of a renamed destination keeps its row, whose target then also says which name has taken its place. */
export function targetOfFormerName(target: string, renamedTo: string): string {
  return `${target} (renamed to ${renamedTo})`
}

/** Splits a recorded target into the address and, for a former name, the name that has taken its place. */
export function parseRecordedTarget(recorded: string | null): { readonly target: string | null; readonly renamedTo?: string } {
  const [, target, renamedTo] = /^(.*) \(renamed to (\S+)\)$/.exec(recorded ?? '') ?? []
  return target === undefined || renamedTo === undefined ? { target: recorded } : { target, renamedTo }
}
