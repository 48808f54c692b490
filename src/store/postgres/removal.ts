import { ownRole, sharedRoleNames } from '../schema/grants.js'
import type { Removal } from '../schema/port.js'
import { text } from '../shared/row.js'
import { roleScope } from './grants.js'
import { quotedIdentifier, quotedSchema } from './sql-name.js'

export const removal: Removal = {
  async readSharedRoles(context, which) {
    const sql = `SELECT CAST(r.rolname AS text) AS name
      FROM pg_roles r
      WHERE r.rolname IN (${sharedRoleNames.map((role) => `'${role}'`).join(', ')})
        ${which === 'all' ? '' : 'AND NOT EXISTS (SELECT 1 FROM pg_shdepend d WHERE d.refobjid = r.oid)'}`
    const { rows } = await context.database.execute({ sql, repeatable: true }, context)
    return rows.map((row) => text(row, 'name'))
  },

  async planRemoval(context) {
    // Only drop existing roles because even DROP ROLE IF EXISTS fails without CREATEROLE.
    const sql = `SELECT CAST(r.rolname AS text) AS name
      FROM (SELECT ${roleScope(context.schema)} AS scope) outbox
      JOIN pg_roles r ON r.rolname IN (${sharedRoleNames.map((role) => `'${ownRole(role, '')}' || outbox.scope`).join(', ')})`
    const { rows } = await context.database.execute({ sql, repeatable: true }, context)
    return [
      `DROP SCHEMA IF EXISTS ${quotedSchema(context.schema)} CASCADE`,
      ...rows.map((row) => `DROP ROLE IF EXISTS ${quotedIdentifier(text(row, 'name'))}`),
    ]
  },
}
