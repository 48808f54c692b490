import { onTestFinished } from 'vitest'
import { debeziumSettingsOf, targetsOf } from '../../src/config/destinations.js'
import { deadlineAfter } from '../../src/core/model/deadline.js'
import { openDatabase } from '../../src/db/open-database.js'
import { systemClock } from '../../src/db/shared/system-clock.js'
import type { Destinations } from '../../src/destinations/kinds.js'
import { installOutbox, type InstallReport } from '../../src/operations/install/install-outbox.js'
import type { MigrationContext } from '../../src/store/schema/port.js'

/** Opens a direct connection that is closed after the current test. */
export function migrationContext(url: string, schema: string): MigrationContext {
  const database = openDatabase({ kind: 'direct', url })
  onTestFinished(() => database.close())
  return { database, schema, clock: systemClock, deadline: deadlineAfter(systemClock, 110_000) }
}

/** Does what `outbox migrate` does for the installation `shop`. Every event is routed to all destinations. */
export function install(context: MigrationContext, destinations?: Destinations): Promise<InstallReport> {
  const names = Object.keys(destinations ?? {})
  const routing = destinations && {
    destinations: names,
    routes: [{ eventType: '*', to: names }],
    targets: targetsOf(destinations),
    debezium: debeziumSettingsOf(destinations),
  }
  return installOutbox(context, { installation: 'shop', routing, readUsers: () => Promise.resolve([]) })
}
