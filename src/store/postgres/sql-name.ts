import { requireSchema } from '../shared/schema-name.js'

/**
 * Quotes a schema name, which may be a reserved word. Throws `ConfigurationError` if it is invalid.
 *
 * @example
 * quotedSchema('orders') // '"orders"'
 */
export const quotedSchema = (schema: string): string => `"${requireSchema(schema)}"`

/** Quotes an arbitrary identifier, such as a role or database name. */
export const quotedIdentifier = (name: string): string => `"${name.replaceAll('"', '""')}"`
