import type { SqlStatement } from '../../core/ports/index.js'

/** Holds the statements for destinations of type `debezium` that differ between the databases. */
export interface DebeziumStatements {
  /** Selects the `definition` of the trigger `hand_over`, if it exists. The text is empty if the trigger cannot work. */
  trigger(schema: string): SqlStatement
  createTrigger(schema: string, generation: string): string
  dropTrigger(schema: string): string
  /** Returns the qualified name of the function that writes a relay's records to the feed. */
  handOverFunction(schema: string): string
  /** `settings` is a JSON array of objects with the other columns of `debezium_destinations`. */
  insertSettings(schema: string, generation: string, settings: string): SqlStatement
  /** Selects the `name`, `state` and `lag_bytes` of the connector's slot, on an engine that has replication slots. */
  replicationSlot?(schema: string): SqlStatement
}
