import { afterAll } from 'vitest'
import { buildDebeziumSettings, getTargetsByName } from '../../../src/config/destinations.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { Route } from '../../../src/core/model/route.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import type { Destinations } from '../../../src/destinations/kinds.js'
import { configureDebezium } from '../../../src/store/debezium/configure-debezium.js'
import { configure } from '../../../src/store/routing/configure.js'
import { mysqlQueueRig, queueRig, type QueueRig } from './queue-rig.js'

interface FeedRow {
  readonly route: string
  readonly event_id: string
  readonly record_value: string
}

export interface DebeziumRig extends QueueRig {
  readonly url: string
  readonly database: SqlDatabase
  /** Stores destinations and routes like a deployment of the `shop` installation. */
  deploy(destinations: Destinations, routes?: readonly Route[]): Promise<void>
  /** Returns the committed records since the last call, in order. */
  takeFeed(): Promise<FeedRow[]>
}

const COLUMNS = ['route', 'record_key', 'record_value', 'content_type', 'event_id', 'event_type', 'traceparent']

/** Installs an outbox with a trigger that copies the feed to a table so that tests can read it without a connector. */
export async function startDebeziumRig(url: string): Promise<DebeziumRig> {
  const rig = url.startsWith('mysql:') ? mysqlQueueRig(url) : queueRig(url)
  await rig.reset([], [])
  const database = openDatabase({ kind: 'direct', url })
  afterAll(() => database.close())

  const isMysql = rig.engine === 'mysql'
  const definitions = COLUMNS.map((name) => `${name} ${isMysql ? 'LONGTEXT' : 'text'}`)
  const copy = `INSERT INTO outbox.seen (${COLUMNS.join()}) VALUES (${COLUMNS.map((name) => `NEW.${name}`).join()})`
  await rig.query(`CREATE TABLE outbox.seen (place SERIAL, ${definitions.join()})`)
  await rig.query(
    isMysql
      ? `CREATE TRIGGER outbox.see AFTER INSERT ON outbox.debezium_feed FOR EACH ROW ${copy}`
      : `CREATE FUNCTION outbox.see() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ${copy}; RETURN NULL; END';
         CREATE TRIGGER see AFTER INSERT ON outbox.debezium_feed FOR EACH ROW EXECUTE FUNCTION outbox.see()`,
  )

  return {
    ...rig,
    url,
    database,
    async deploy(destinations, routes = [{ eventType: '*', to: Object.keys(destinations) }]) {
      const context = { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) }
      await configureDebezium(context, buildDebeziumSettings(destinations), 'shop')
      await configure(database, 'outbox', {
        destinations: Object.keys(destinations),
        routes,
        targets: getTargetsByName(destinations),
      })
    },
    async takeFeed() {
      const rows = await rig.query<FeedRow>(`SELECT ${COLUMNS.join()} FROM outbox.seen ORDER BY place`)
      await rig.query('DELETE FROM outbox.seen')
      return rows
    },
  }
}
