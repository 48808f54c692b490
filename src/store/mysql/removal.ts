import { ownRole, sharedRoleNames } from '../schema/grants.js'
import type { Removal } from '../schema/port.js'
import { text } from '../shared/row.js'
import { grantStatements, readPermissions } from './grants.js'
import { quotedSchema } from './sql-name.js'

const unusedSql = `AND NOT EXISTS (SELECT 1 FROM mysql.db p WHERE p.user = u.user)
  AND NOT EXISTS (SELECT 1 FROM mysql.tables_priv p WHERE p.user = u.user)
  AND NOT EXISTS (SELECT 1 FROM mysql.procs_priv p WHERE p.user = u.user)`

export const removal: Removal = {
  async readSharedRoles(context, which) {
    const sql = `SELECT CONVERT(u.user USING utf8mb4) AS name
      FROM mysql.user u
      WHERE u.user IN (${sharedRoleNames.map((role) => `'${role}'`).join(', ')})
        AND u.host = '%'
        ${which === 'all' ? '' : unusedSql}`
    const { rows } = await context.database.execute({ sql, repeatable: true }, context)
    return rows.map((row) => text(row, 'name'))
  },

  async planRemoval(context, grants) {
    const permissions = await readPermissions(context)
    const changes = grantStatements(context.schema, { grants, routines: [] }, { permissions, sharedRoles: false })
    return [
      // Revoke the privileges explicitly because MySQL keeps them when a schema is dropped.
      ...changes.filter((sql) => sql.startsWith('REVOKE')),
      `DROP SCHEMA IF EXISTS ${quotedSchema(context.schema)}`,
      `DROP ROLE IF EXISTS ${sharedRoleNames.map((role) => `'${ownRole(role, permissions.scope)}'`).join(', ')}`,
    ]
  },
}
