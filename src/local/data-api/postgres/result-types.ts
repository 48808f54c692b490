import type { FieldKind, ResultType } from '../shared/result.js'

const type = (
  name: string,
  kind: FieldKind | undefined,
  jdbcType: number,
  precision: number,
  scale = 0,
): ResultType => ({
  name,
  kind,
  jdbcType,
  precision,
  scale,
})

const array = (name: string, element: NonNullable<ResultType['element']>): ResultType => ({
  name,
  kind: 'array',
  jdbcType: 2003,
  precision: 0,
  element,
})

const UNLIMITED_PRECISION = 2_147_483_647

/** Result types keyed by OID, which is stable for built-in types. For other types, see `userType`. */
export const RESULT_TYPES: ReadonlyMap<number, ResultType> = new Map([
  [16, type('bool', 'boolean', -7, 1)],
  [17, type('bytea', 'blob', -2, UNLIMITED_PRECISION)],
  [19, type('name', 'string', 12, 63)],
  [20, type('int8', 'long', -5, 19)],
  [21, type('int2', 'long', 5, 5)],
  [23, type('int4', 'long', 4, 10)],
  [25, type('text', 'string', 12, UNLIMITED_PRECISION)],
  [26, type('oid', 'long', -5, 10)],
  [114, type('json', 'json', 1111, UNLIMITED_PRECISION)],
  [650, type('cidr', 'string', 1111, UNLIMITED_PRECISION)],
  [700, type('float4', 'double', 7, 8, 8)],
  [701, type('float8', 'double', 8, 17, 17)],
  [869, type('inet', 'string', 1111, UNLIMITED_PRECISION)],
  [1042, type('bpchar', 'string', 1, UNLIMITED_PRECISION)],
  [1043, type('varchar', 'string', 12, UNLIMITED_PRECISION)],
  [1082, type('date', 'string', 91, 13)],
  [1083, type('time', 'time', 92, 15, 6)],
  [1114, type('timestamp', 'time', 93, 29, 6)],
  [1184, type('timestamptz', 'time', 1111, 35, 6)],
  [1700, type('numeric', 'decimal', 2, 0)],
  [2950, type('uuid', 'string', 1111, UNLIMITED_PRECISION)],
  [3802, type('jsonb', 'json', 1111, UNLIMITED_PRECISION)],
  [1000, array('_bool', 'boolean')],
  [1005, array('_int2', 'long')],
  [1007, array('_int4', 'long')],
  [1016, array('_int8', 'long')],
  [1009, array('_text', 'string')],
  [1015, array('_varchar', 'string')],
  [1021, array('_float4', 'double')],
  [1022, array('_float8', 'double')],
  [1231, array('_numeric', 'string')],
  [199, array('_json', 'json')],
  [1003, array('_name', 'string')],
  [1014, array('_bpchar', 'string')],
  [1115, array('_timestamp', 'time')],
  [1182, array('_date', 'string')],
  [1183, array('_time', 'time')],
  [1561, array('_bit', 'bit')],
  [2951, array('_uuid', 'string')],
  // AWS doesn't document these three types, but the data-api-client package's tests read them from Aurora.
  [3807, array('_jsonb', 'json')],
  [3904, type('int4range', 'string', 1111, UNLIMITED_PRECISION)],
  [3906, type('numrange', 'string', 1111, UNLIMITED_PRECISION)],
  // These types are unsupported, but are listed so that errors use the same type names as AWS.
  [18, type('"CHAR"', undefined, 1111, 0)],
  [790, type('MONEY', undefined, 1111, 0)],
  [1186, type('INTERVAL', undefined, 1111, 0)],
])

/**
 * Describes a type that isn't in `RESULT_TYPES`. Enums and pgvector's `vector` are returned as strings, and all other
 * types are unsupported.
 */
export function userType(name: string, isEnum: boolean): ResultType {
  const isSupported = isEnum || name === 'vector'
  return type(name, isSupported ? 'string' : undefined, isEnum ? 12 : 1111, UNLIMITED_PRECISION)
}
