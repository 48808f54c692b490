import { createHash } from 'node:crypto'
import { SqlError } from '../../core/model/errors.js'
import { isPermissionDenied } from '../shared/check-schema.js'
import { compareGrants, grantKey, ownRole, sharedRoleNames, type Grant } from '../schema/grants.js'
import type { MigrationEngine } from '../schema/port.js'
import { boolean, text, textOrNull } from '../shared/row.js'
import { quotedSchema, runIf } from './sql-name.js'

/** Role names are limited to 32 characters, and the `outbox_operator.` prefix uses 16. */
const MAX_SCOPE_CHARACTERS = 16

/** The suffix for an outbox's own roles: the schema name, or its hash if the name is too long. */
export const roleScope = (schema: string): string =>
  schema.length <= MAX_SCOPE_CHARACTERS
    ? schema
    : createHash('sha256').update(schema).digest('hex').slice(0, MAX_SCOPE_CHARACTERS)

const formatAllRoles = (schema: string): string =>
  sharedRoleNames.flatMap((role) => [`'${role}'`, `'${ownRole(role, roleScope(schema))}'`]).join(', ')

export const readPermissions: MigrationEngine['readPermissions'] = async ({ database, schema, deadline }) => {
  // Trim the names because CHAR columns have trailing spaces in the PAD_CHAR_TO_FULL_LENGTH SQL mode.
  const selectGrants = (table: string, privileges: string, object: string, column = 'NULL'): string =>
    `SELECT RTRIM(CONVERT(p.user USING utf8mb4)) AS grantee, UPPER(CONVERT(${privileges} USING utf8mb4)) AS held,
      RTRIM(CONVERT(${object} USING utf8mb4)) AS object, RTRIM(CONVERT(${column} USING utf8mb4)) AS column_name
    FROM mysql.${table} p
    WHERE p.db = :schema AND p.user IN (${formatAllRoles(schema)})`
  const sql = [
    selectGrants('db', "IF(p.select_priv = 'Y', 'SELECT', '')", "'*'"),
    selectGrants('tables_priv', 'p.table_priv', 'p.table_name'),
    selectGrants('columns_priv', 'p.column_priv', 'p.table_name', 'p.column_name'),
    selectGrants('procs_priv', 'p.proc_priv', 'p.routine_name'),
  ].join(' UNION ALL ')

  const routinesSql =
    'SELECT r.routine_name AS name FROM information_schema.routines r WHERE r.routine_schema = :schema'
  const routines = await database.execute({ sql: routinesSql, parameters: { schema }, repeatable: true }, { deadline })
  const basePermissions = {
    scope: roleScope(schema),
    hasOwnRoles: true,
    routines: routines.rows.map((row) => text(row, 'name')),
  }

  try {
    const { rows } = await database.execute({ sql, parameters: { schema }, repeatable: true }, { deadline })
    const grantKeys = rows.flatMap((row) => {
      const grantTarget = {
        role: text(row, 'grantee'),
        object: text(row, 'object'),
        column: textOrNull(row, 'column_name') ?? undefined,
      }
      return text(row, 'held')
        .split(',')
        .map((privilege) => grantKey({ ...grantTarget, privilege }))
    })
    return { ...basePermissions, held: new Set(grantKeys) }
  } catch (error) {
    if (error instanceof SqlError && isPermissionDenied(error)) {
      return { ...basePermissions, held: null }
    }
    throw error
  }
}

export const grantStatements: MigrationEngine['grantStatements'] = (schema, { grants }, current) => {
  const createRoles = `CREATE ROLE IF NOT EXISTS ${formatAllRoles(schema)}`
  const grant = (list: readonly Grant[]): readonly string[] =>
    groupByPrivilege(schema, list).map(([privilegeClause, roles]) => `GRANT ${privilegeClause} TO ${roles}`)
  const revoke = (list: readonly Grant[]): readonly string[] =>
    groupByPrivilege(schema, list).map(
      ([privilegeClause, roles]) => `REVOKE IF EXISTS ${privilegeClause} FROM ${roles}`,
    )

  if (current !== undefined) {
    const { missing, surplus } = compareGrants(grants, current.permissions, current.sharedRoles)
    return [createRoles, ...grant(missing), ...revoke(surplus)]
  }

  const toScopedGrants = (list: readonly Grant[]): readonly Grant[] =>
    list.map((sharedGrant) => ({ ...sharedGrant, role: ownRole(sharedGrant.role, roleScope(schema)) }))
  const isShared = `(SELECT shared_roles FROM ${quotedSchema(schema)}.meta) IS NOT FALSE`
  const grantOrRevoke = (list: readonly Grant[], condition: string): readonly string[] => {
    const revocations = revoke(list)
    return grant(list).flatMap((sql, index) => runIf(condition, sql, revocations[index]))
  }

  const requiredGrants = grants.filter(({ ifExists }) => ifExists !== true)
  const optionalGrants = grants.filter(({ ifExists }) => ifExists === true)
  const conditionalStatements = [...new Set(optionalGrants.map(({ object }) => object))].flatMap((name) => {
    const list = optionalGrants.filter(({ object }) => object === name)
    const exists = `EXISTS (SELECT 1 FROM information_schema.routines WHERE routine_schema = '${schema}' AND routine_name = '${name}')`
    return [...grantOrRevoke(toScopedGrants(list), exists), ...grantOrRevoke(list, `${exists}\n  AND ${isShared}`)]
  })

  return [
    createRoles,
    ...grant(toScopedGrants(requiredGrants)),
    ...grantOrRevoke(requiredGrants, isShared),
    ...conditionalStatements,
  ]
}

/** Groups grants into pairs of `<privilege> ON <object>` and a list of roles. */
function groupByPrivilege(schema: string, grants: readonly Grant[]): readonly (readonly [string, string])[] {
  const roles = new Map<string, string[]>()
  for (const { role, privilege, kind, object, column } of grants) {
    const privilegeClause = `${privilege}${column === undefined ? '' : ` (${column})`} ON ${kind} ${quotedSchema(schema)}.${object}`
    roles.getOrInsert(privilegeClause, []).push(`\`${role}\``)
  }
  return [...roles].map(([privilegeClause, names]) => [privilegeClause, names.join(', ')])
}

/**
 * The tables that list a user's roles, most complete first. Each migration replaces the default roles, so
 * `default_roles` only reflects the last outbox to migrate. It's the fallback because non-master migrating users aren't
 * required to read `role_edges`.
 */
const membershipTables = [
  { table: 'role_edges', user: 'to_user', role: 'from_user' },
  { table: 'default_roles', user: 'user', role: 'default_role_user' },
] as const

export const readMemberships: MigrationEngine['readMemberships'] = async (
  { database, schema, deadline },
  name,
  alternate,
) => {
  for (const { table, user, role } of membershipTables) {
    const sql = `SELECT held.scope,
        EXISTS (SELECT 1
                FROM information_schema.tables t
                WHERE t.table_name = 'meta'
                  AND CAST(held.scope AS BINARY) IN (
                    CAST(t.table_schema AS BINARY),
                    CAST(LEFT(SHA2(t.table_schema, 256), ${MAX_SCOPE_CHARACTERS}) AS BINARY))) AS is_installed
      FROM (
        SELECT REGEXP_REPLACE(RTRIM(CONVERT(m.${role} USING utf8mb4)), '^[^.]*[.]?', '') AS scope
        FROM mysql.${table} m
        WHERE RTRIM(m.${user}) IN (:name, :alternate)
          AND SUBSTRING_INDEX(RTRIM(m.${role}), '.', 1) IN (${sharedRoleNames.map((shared) => `'${shared}'`).join(', ')})
      ) held`

    try {
      const { rows } = await database.execute({ sql, parameters: { name, alternate }, repeatable: true }, { deadline })
      return rows.map((row) => {
        const scope = text(row, 'scope')
        return { scope, outbox: scope === roleScope(schema) ? 'this' : boolean(row, 'is_installed') ? 'other' : 'none' }
      })
    } catch (error) {
      if (!(error instanceof SqlError && isPermissionDenied(error))) {
        throw error
      }
    }
  }
  return []
}

/**
 * `may_operate` checks whether `audit` is visible. information_schema only lists tables that the user has privileges
 * on, and only operators and the master user have privileges on `audit`.
 */
export const login: MigrationEngine['login'] = (schema) => ({
  sql: `SELECT SUBSTRING_INDEX(CURRENT_USER(), '@', 1) AS name,
      SUBSTRING_INDEX(CURRENT_USER(), '@', -1) AS host,
      CAST(COALESCE((SELECT JSON_ARRAYAGG(r.role_name)
                     FROM information_schema.enabled_roles r
                     WHERE r.role_name IN (${formatAllRoles(schema)})), JSON_ARRAY()) AS CHAR) AS roles,
      EXISTS (SELECT 1
              FROM information_schema.tables t
              WHERE t.table_schema = :schema AND t.table_name = 'audit') AS may_operate`,
  parameters: { schema },
  repeatable: true,
})

export const grantRole: MigrationEngine['grantRole'] = (role, user, host = '%') => {
  const account = (host === '%' ? [user] : [user, host]).map((part) => `\`${part.replaceAll('`', '``')}\``).join('@')
  return `GRANT \`${role}\` TO ${account}; SET DEFAULT ROLE ALL TO ${account}`
}
