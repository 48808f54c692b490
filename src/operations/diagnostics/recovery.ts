// The console's page imports this module, so it must not import the store.

/** The end of a destination's latest pause or outage. */
export interface Recovery {
  readonly destination: string
  readonly after: 'pause' | 'outage'
  readonly atMs: number
  /** When the pause began, or the earliest time that the outage is known to have delayed an event. */
  readonly stoppedAtMs: number
  /** The errors that waiting events still have, but that haven't occurred since the recovery. */
  readonly earlierErrorCodes: readonly string[]
}

export function findRecovery(
  { recoveries }: { readonly recoveries?: readonly Recovery[] },
  destination: string,
): Recovery | undefined {
  return recoveries?.find((recovery) => recovery.destination === destination)
}
