/** The consumers whose inboxes the monitor compares with the delivered events. */
export interface ExpectedConsumers {
  /** The event types that each consumer must record, by the name of its inbox. */
  readonly consumers: Readonly<Record<string, readonly string[]>>
  /** How long a consumer has to record a delivered event. */
  readonly afterSeconds: number
}
