// Events that were handed to Debezium have left the queue, so no backlog shows that they do not arrive. These checks ask and emit
// nothing unless a destination has the type `debezium`.

import type { Backlog } from '../model/backlog.js'
import type { Deadline } from '../model/deadline.js'
import { usesDebezium } from '../model/debezium.js'
import type { DebeziumStore, Telemetry } from '../ports/index.js'

interface DebeziumCheck {
  readonly store: DebeziumStore
  readonly backlogs: readonly Backlog[]
  readonly telemetry: Telemetry
  readonly deadline: Deadline
}

/** Reports whether the server's settings let records reach its log. */
export async function checkDebeziumLog({ store, backlogs, telemetry, deadline }: DebeziumCheck): Promise<void> {
  if (!backlogs.some(usesDebezium)) return
  const problems = await store.logProblems({ deadline })
  telemetry.metric('DebeziumLogDown', problems.length === 0 ? 0 : 1)
  for (const problem of problems) telemetry.log('debezium-log-down', { problem })
}

/** Reports whether the connector reads the log, which only PostgreSQL knows. */
export async function checkReplicationSlot({ store, backlogs, telemetry, deadline }: DebeziumCheck): Promise<void> {
  const slot = backlogs.some(usesDebezium) ? await store.replicationSlot({ deadline }) : null
  if (slot === null) return
  telemetry.metric('ReplicationSlotDown', slot.state === 'active' ? 0 : 1)
  telemetry.metric('ReplicationSlotLag', slot.lagBytes)
}
