/** Something that prevents the database from removing dead rows, which slows down every claim. */
export interface HorizonHolder {
  readonly kind: 'session' | 'prepared-transaction' | 'replication-slot' | 'standby'
  /** The ID of the session or transaction, or the name of the slot or instance. */
  readonly name: string
  readonly user: string | null
  readonly application: string | null
  /** The age of the transaction, if known. */
  readonly seconds: number | null
  /** The number of transactions that began after its snapshot. Only PostgreSQL reports it. */
  readonly transactions: number | null
}

/** The age of a `HorizonHolder`, measured in seconds if its start time is known and otherwise in transactions. */
export type HorizonAge = Readonly<{ seconds: number; transactions: number }>

/** The minimum age at which the monitor and diagnostics report a `HorizonHolder`. */
export const reportedHorizonAge: HorizonAge = { seconds: 600, transactions: 100_000 }
