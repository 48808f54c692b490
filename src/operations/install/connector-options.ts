import type { SqlExecutor } from '../../core/ports/index.js'
import type { ConnectorOptions } from '../../destinations/debezium/connector.js'
import { readMeta } from '../../store/meta/meta.js'
import { createDebeziumStore } from '../../store/debezium/debezium-store.js'

/** Reads the names that an outbox's Debezium connector must use. */
export async function readConnectorOptions(
  executor: SqlExecutor,
  { database, schema }: Pick<ConnectorOptions, 'database' | 'schema'>,
): Promise<ConnectorOptions> {
  const { installation } = await readMeta(executor, schema)
  const slot = await createDebeziumStore(executor, schema).replicationSlot()
  return { database, schema, installation, slot: slot?.name ?? null }
}
