import { ConfigurationError } from '../../core/model/errors.js'

/** Returns whether an outbox can use this schema. Only plain lowercase names pass, so they never need escaping. */
export const isSchemaName = (schema: string): boolean => /^[a-z_][a-z0-9_]{0,62}$/.test(schema)

/** Returns the schema name, or throws `ConfigurationError` if it's invalid. */
export function requireSchema(schema: string): string {
  if (isSchemaName(schema)) {
    return schema
  }
  throw new ConfigurationError(
    'schema',
    `schema must be a plain lowercase name (a to z, 0 to 9, _) of at most 63 characters, not "${schema}"`,
  )
}
