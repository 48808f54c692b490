import { createDataApiDatabase, createRdsDataClient } from '../../../src/client/drivers/data-api.js'
import { startEngineDataApi } from './engine-data-api.js'
import { isMysql } from './engine.js'

/** Starts a Data API on the project's engine, and connects to it using the public client. */
export async function startServiceClient() {
  const api = await startEngineDataApi()

  const { resourceArn, secretArn } = api
  const options = { resourceArn, secretArn, database: api.database, client: createRdsDataClient(api.clientConfig) }
  const database = createDataApiDatabase(options)
  const query = async (sql: string, parameters?: object) =>
    (await database.execute({ sql, parameters, repeatable: false })).rows

  return { api, isMysql, options, database, query }
}
