import type { SqlCallOptions, SqlExecutor, SqlStatement } from '../../core/ports/index.js'
import type { MigrationContext } from '../schema/port.js'

/** Each message names a setting, its value and how to correct it. */
export interface LogSettings {
  /** These keep records out of the log, and are reason to refuse an outbox's first Debezium destination. */
  readonly problems: readonly string[]
  readonly warnings: readonly string[]
}

/** Holds what differs between the databases for destinations of type `debezium`. */
export interface DebeziumStatements {
  /** Selects the `definition` of the trigger `hand_over`, if it exists. The text is empty if the trigger cannot work. */
  trigger(schema: string): SqlStatement
  createTrigger(schema: string, generation: string): string
  dropTrigger(schema: string): string
  /** Returns the expression that hands over `:records` for `:topic`. */
  handOverCall(schema: string): string
  /** `settings` is a JSON array of objects with the other columns of `debezium_destinations`. */
  insertSettings(schema: string, generation: string, settings: string): SqlStatement
  /** Checks the log's settings as the user who migrates. The outbox need not exist yet. */
  inspectLog(context: MigrationContext): Promise<LogSettings>
  /** Describes the settings that keep records out of the log now, with the privileges of a monitor or an operator. */
  monitorLog(executor: SqlExecutor, schema: string, options?: SqlCallOptions): Promise<readonly string[]>
  /** Selects the `name`, `state` and `lag_bytes` of the connector's slot, on an engine that has replication slots. */
  replicationSlot?(schema: string): SqlStatement
}
