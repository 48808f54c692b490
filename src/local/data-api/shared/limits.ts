/** The Data API's limits. Only tests override the real values. */
export interface DataApiLimits {
  /** How long a statement can run before it's canceled. The default is 45,000. */
  readonly statementTimeoutMs: number
  /** How long a transaction can be idle before it's rolled back. The default is 180,000. */
  readonly transactionIdleMs: number
  /** The maximum size of one row's data. The default is 65,536. */
  readonly maxRowBytes: number
  /** The maximum size of all rows' data in a response. The default is 1 MiB. */
  readonly maxResponseBytes: number
  /** The maximum size of a request, including headers, names and JSON notation. The default is 4 MiB. */
  readonly maxRequestBytes: number
  /** The maximum length of `sql`, without its parameters. The default is 65,536. */
  readonly maxSqlCharacters: number
}

export const DATA_API_LIMITS: DataApiLimits = {
  statementTimeoutMs: 45_000,
  transactionIdleMs: 180_000,
  maxRowBytes: 65_536,
  maxResponseBytes: 1_048_576,
  maxRequestBytes: 4_194_304,
  maxSqlCharacters: 65_536,
}
