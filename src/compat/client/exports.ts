// The exports that the deprecated entry points /writer and /inbox have in common.
export {
  ConfigurationError,
  InvalidEventError,
  OutboxError,
  SqlError,
  type SqlFailureKind,
} from '../../core/model/errors.js'
export type { SqlParameter, SqlResult, SqlRow, SqlStatement, SqlValue } from '../../core/ports/index.js'
export { createRdsDataClient } from '../../client/drivers/data-api-client.js'
export type { RdsDataClientOptions } from '../../db/data-api/client.js'
export type { DataApiStatement } from '../../db/data-api/parameter-types.js'
export { createDataApiDatabase, type DataApiDatabase, type DataApiDatabaseOptions } from './database.js'
