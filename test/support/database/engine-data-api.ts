import { startTestDataApi, type TestDataApi } from './data-api.js'
import { isMysql, mysqlUrl } from './engine.js'
import { startMysqlDataApi, type MysqlDataApi } from './mysql.js'
import { mysqlQueueRig, queueRig, type QueueRig } from './queue-rig.js'

/** Starts a Data API on the project's engine. On MySQL, the databases in `schemas` are dropped afterward. */
export function startEngineDataApi(schemas?: readonly string[]): Promise<TestDataApi | MysqlDataApi> {
  return isMysql ? startMysqlDataApi(schemas) : startTestDataApi()
}

/** Starts a Data API on the project's engine, and a rig that connects directly to the same outbox. */
export async function startQueueRigWithDataApi(): Promise<{ api: TestDataApi | MysqlDataApi; rig: QueueRig }> {
  const api = await startEngineDataApi()
  return { api, rig: 'pgUrl' in api ? queueRig(api.pgUrl) : mysqlQueueRig(mysqlUrl) }
}
